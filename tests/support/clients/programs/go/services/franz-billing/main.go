// Writes an invoice for each order, with franz-go's default auto-commit. That commits a poll once the next one starts.
package main

import (
	"context"
	"flag"
	"log"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	async := flag.Bool("async", false, "poll again without waiting for the writes")
	flag.Parse()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	client, err := kgo.NewClient(
		kgo.SeedBrokers("localhost:9092"),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.DefaultProduceTopic("invoices"),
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
		var invoices []*kgo.Record
		fetches.EachRecord(func(order *kgo.Record) {
			invoices = append(invoices, &kgo.Record{Key: order.Key, Value: order.Value})
		})
		if *async {
			for _, invoice := range invoices {
				client.Produce(context.Background(), invoice, logFailure)
			}
		} else if err := client.ProduceSync(context.Background(), invoices...).FirstErr(); err != nil {
			log.Fatal(err)
		}
	}
}

func logFailure(_ *kgo.Record, err error) {
	if err != nil {
		log.Print(err)
	}
}
