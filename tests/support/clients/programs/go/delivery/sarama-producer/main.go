// Writes the records 1 to 20 with sarama. Arguments: BOOTSTRAP_SERVER TOPIC default|safe.
package main

import (
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
)

func main() {
	bootstrapServer, topic, settings := os.Args[1], os.Args[2], os.Args[3]
	config := sarama.NewConfig()
	// A SyncProducer requires this, to wait for the results.
	config.Producer.Return.Successes = true
	if settings == "safe" {
		config.Producer.RequiredAcks = sarama.WaitForAll
		config.Producer.Idempotent = true
		// Idempotence requires this.
		config.Net.MaxOpenRequests = 1
	}
	producer, err := sarama.NewSyncProducer(strings.Split(bootstrapServer, ","), config)
	if err != nil {
		log.Fatal(err)
	}
	defer producer.Close()

	var batch []*sarama.ProducerMessage
	for number := 1; number <= 20; number++ {
		text := sarama.StringEncoder(strconv.Itoa(number))
		batch = append(batch, &sarama.ProducerMessage{Topic: topic, Key: text, Value: text})
		if number%5 == 0 {
			if err := producer.SendMessages(batch); err != nil {
				log.Fatal(err)
			}
			batch = nil
		}
	}
}
