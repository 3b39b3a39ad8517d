// Inserts a row into MariaDB for each order, and commits the offsets of a poll once its rows are stored.
// Its argument is the DSN.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/twmb/franz-go/pkg/kgo"
)

const upsert = "INSERT INTO invoices (order_id) VALUES (?) ON DUPLICATE KEY UPDATE order_id = order_id"

func main() {
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	database, err := sql.Open("mysql", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	defer database.Close()

	client, err := kgo.NewClient(
		kgo.SeedBrokers("localhost:9092"),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	for {
		fetches := client.PollFetches(running)
		if running.Err() != nil {
			return
		}
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		for _, record := range fetches.Records() {
			if err := storeOrder(running, database, record); err != nil {
				log.Fatal(err)
			}
		}
		if err := client.CommitUncommittedOffsets(context.Background()); err != nil {
			log.Fatal(err)
		}
	}
}

// storeOrder retries until the row is stored or the service is stopped.
func storeOrder(running context.Context, database *sql.DB, record *kgo.Record) error {
	var order struct{ ID string }
	if err := json.Unmarshal(record.Value, &order); err != nil {
		return err
	}
	for {
		_, err := database.ExecContext(running, upsert, order.ID)
		if err == nil || running.Err() != nil {
			return err
		}
		log.Printf("cannot store %s: %v", order.ID, err)
		time.Sleep(500 * time.Millisecond)
	}
}
