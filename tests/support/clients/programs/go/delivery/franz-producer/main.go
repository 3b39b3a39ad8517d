// Writes the records 1 to 20 with franz-go. Arguments: BOOTSTRAP_SERVER TOPIC default|safe.
package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	bootstrapServer, topic, settings := os.Args[1], os.Args[2], os.Args[3]
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(bootstrapServer, ",")...)}
	if settings == "safe" {
		// Idempotence has no option that enables it: it is on unless disabled.
		options = append(options, kgo.RequiredAcks(kgo.AllISRAcks()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	var batch []*kgo.Record
	for number := 1; number <= 20; number++ {
		text := []byte(strconv.Itoa(number))
		batch = append(batch, &kgo.Record{Topic: topic, Key: text, Value: text})
		if number%5 == 0 {
			if err := client.ProduceSync(context.Background(), batch...).FirstErr(); err != nil {
				log.Fatal(err)
			}
			batch = nil
		}
	}
}
