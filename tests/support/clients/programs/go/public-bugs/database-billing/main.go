// Inserts a row into MariaDB for each order, logs the orders that fail, and commits after each poll.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"flag"
	"log"
	"os/signal"
	"syscall"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	dsn := flag.String("dsn", "", "the database")
	retries := flag.Bool("retry", false, "repeat an insert until it succeeds")
	flag.Parse()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	database, err := sql.Open("mysql", *dsn)
	if err != nil {
		log.Fatal(err)
	}
	defer database.Close()
	client, err := kgo.NewClient(
		kgo.SeedBrokers("localhost:9092"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	for running.Err() == nil {
		records := client.PollFetches(running).Records()
		for _, record := range records {
			if err := storeOrder(database, record, *retries); err != nil {
				log.Print(err)
			}
		}
		if err := client.CommitRecords(context.Background(), records...); err != nil {
			log.Fatal(err)
		}
	}
}

func storeOrder(database *sql.DB, record *kgo.Record, retries bool) error {
	var order struct{ ID string }
	if err := json.Unmarshal(record.Value, &order); err != nil {
		return err
	}
	for {
		_, err := database.Exec("INSERT INTO invoices (order_id) VALUES (?)", order.ID)
		if err == nil || !retries {
			return err
		}
		time.Sleep(500 * time.Millisecond)
	}
}
