// Writes the records 1 to 20 under one key with sarama's AsyncProducer. Arguments: BOOTSTRAP_SERVER TOPIC.
package main

import (
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
)

func main() {
	bootstrapServer, topic := os.Args[1], os.Args[2]
	config := sarama.NewConfig()
	config.Producer.RequiredAcks = sarama.WaitForAll
	// The documented way to keep the order without idempotence.
	config.Net.MaxOpenRequests = 1
	// So few records could otherwise share one request, which nothing can overtake.
	config.Producer.Flush.MaxMessages = 1
	producer, err := sarama.NewAsyncProducer(strings.Split(bootstrapServer, ","), config)
	if err != nil {
		log.Fatal(err)
	}

	go func() {
		for number := 1; number <= 20; number++ {
			value := sarama.StringEncoder(strconv.Itoa(number))
			producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder("key"), Value: value}
		}
		producer.AsyncClose()
	}()
	// The channel is closed once each record has its result.
	for err := range producer.Errors() {
		log.Fatal(err)
	}
}
