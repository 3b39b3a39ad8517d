// Billing writes an invoice for each order, with a Sarama consumer group and a synchronous producer.
package main

import (
	"context"
	"log"
	"os/signal"
	"syscall"
	"time"

	"github.com/IBM/sarama"
)

type invoiceWriter struct{ producer sarama.SyncProducer }

func (invoiceWriter) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (invoiceWriter) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim marks an order for the next commit only after the broker has acknowledged the invoice.
func (writer invoiceWriter) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case <-session.Context().Done():
			return nil
		case order, open := <-claim.Messages():
			if !open {
				return nil
			}
			invoice := &sarama.ProducerMessage{Topic: "invoices", Value: sarama.ByteEncoder(order.Value)}
			if order.Key != nil {
				invoice.Key = sarama.ByteEncoder(order.Key)
			}
			if _, _, err := writer.producer.SendMessage(invoice); err != nil {
				log.Fatalf("cannot write the invoice: %v", err)
			}
			session.MarkMessage(order, "")
		}
	}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()

	brokers := []string{"localhost:9092"}
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Return.Errors = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true

	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		log.Fatalf("cannot create the producer: %v", err)
	}
	defer producer.Close()
	group, err := sarama.NewConsumerGroup(brokers, "billing", config)
	if err != nil {
		log.Fatalf("cannot create the consumer group: %v", err)
	}
	defer group.Close()
	go func() {
		for err := range group.Errors() {
			log.Printf("consumer error: %v", err)
		}
	}()

	// Consume returns at the end of each session, for example at a rebalance.
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{"orders"}, invoiceWriter{producer}); err != nil {
			log.Printf("session failed: %v", err)
			time.Sleep(time.Second)
		}
	}
}
