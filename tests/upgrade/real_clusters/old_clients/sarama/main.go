// Produces a record, consumes it, and commits, with sarama's default versions.
// Arguments: the bootstrap address and a name for everything.
package main

import (
	"log"
	"os"

	"github.com/Shopify/sarama"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	name := os.Args[2]
	config := sarama.NewConfig()
	config.ClientID = name
	config.Producer.Return.Successes = true
	client := must(sarama.NewClient([]string{os.Args[1]}, config))

	message := &sarama.ProducerMessage{Topic: name, Value: sarama.StringEncoder("value")}
	_, offset, err := must(sarama.NewSyncProducerFromClient(client)).SendMessage(message)
	<-must(must(sarama.NewConsumerFromClient(client)).ConsumePartition(name, 0, must(offset, err))).Messages()

	offsets := must(sarama.NewOffsetManagerFromClient(name, client))
	must(offsets.ManagePartition(name, 0)).MarkOffset(offset+1, "")
	offsets.Commit()
	// A failed commit returns no error.
	stored, _ := must(must(sarama.NewOffsetManagerFromClient(name, client)).ManagePartition(name, 0)).NextOffset()
	if stored != offset+1 {
		log.Fatalf("the committed offset is %d, not %d", stored, offset+1)
	}
}
