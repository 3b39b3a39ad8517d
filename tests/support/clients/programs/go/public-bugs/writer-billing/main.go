// Writes an invoice for each order, with kafka-go, and commits the order if the writer returns no error.
package main

import (
	"context"
	"flag"
	"log"
	"os/signal"
	"syscall"
	"time"

	"github.com/segmentio/kafka-go"
)

func main() {
	async := flag.Bool("async", false, "use an asynchronous writer")
	flag.Parse()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := writeInvoices(running, *async); running.Err() == nil {
		log.Fatal(err)
	}
}

func writeInvoices(running context.Context, async bool) error {
	brokers := []string{"localhost:9092"}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: "billing", Topic: "orders", MaxWait: time.Second})
	defer reader.Close()
	writer := &kafka.Writer{
		Addr:         kafka.TCP(brokers...),
		Topic:        "invoices",
		RequiredAcks: kafka.RequireAll,
		BatchTimeout: 10 * time.Millisecond,
		Async:        async,
	}
	defer writer.Close()

	for {
		order, err := reader.FetchMessage(running)
		if err != nil {
			return err
		}
		if err := writer.WriteMessages(running, kafka.Message{Key: order.Key, Value: order.Value}); err != nil {
			return err
		}
		if err := reader.CommitMessages(running, order); err != nil {
			return err
		}
	}
}
