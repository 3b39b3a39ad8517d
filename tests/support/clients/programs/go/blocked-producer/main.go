// This service writes two events for each order, with a Sarama consumer group and a synchronous producer.
// Its argument is the address of a broker.
//
// With Sarama 1.31.1, the producer deadlocks if its connection closes while two writes wait for their responses.
// The program is a module of its own, since these releases have another import path than the current ones.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/Shopify/sarama"
)

type eventWriter struct{ producer sarama.SyncProducer }

func (eventWriter) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (eventWriter) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim marks an order for the next commit only after the broker has acknowledged its events.
func (writer eventWriter) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for order := range claim.Messages() {
		events := []*sarama.ProducerMessage{buildEvent("billed", order), buildEvent("shipped", order)}
		if err := writer.producer.SendMessages(events); err != nil {
			log.Fatalf("cannot write the events: %v", err)
		}
		session.MarkMessage(order, "")
	}
	return nil
}

func buildEvent(status string, order *sarama.ConsumerMessage) *sarama.ProducerMessage {
	value := fmt.Sprintf(`{"status":%q,"of":%s}`, status, order.Value)
	return &sarama.ProducerMessage{Topic: "events", Key: sarama.ByteEncoder(order.Key), Value: sarama.StringEncoder(value)}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	brokers := os.Args[1:]
	config := sarama.NewConfig()
	// These releases never commit on Kafka 4, which has removed their version of OffsetCommit.
	config.Version = sarama.V2_1_0_0
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	// The deadlock needs two requests in flight, so the two events of an order must not share a request.
	config.Producer.Flush.MaxMessages = 1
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

	// Consume returns at the end of each session, for example at a rebalance.
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{"orders"}, eventWriter{producer}); err != nil {
			log.Printf("session failed: %v", err)
			time.Sleep(time.Second)
		}
	}
}
