// Sends the records of standard input as one batch with each compression, to the topic of that compression's name.
//
// The arguments are "sarama" or "franz-go", and a bootstrap server. Each line has a timestamp, a key and a value.
// The program prints the library's version.
package main

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

type record struct {
	timestampMs int64
	key, value  string
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func sendWithSarama(server, compression string, records []record) {
	config := sarama.NewConfig()
	check(config.Producer.Compression.UnmarshalText([]byte(compression)))
	config.Producer.Return.Successes = true
	config.Producer.Flush.Messages = len(records)
	config.Producer.Flush.Frequency = time.Minute
	producer, err := sarama.NewSyncProducer([]string{server}, config)
	check(err)
	defer producer.Close()

	var messages []*sarama.ProducerMessage
	for _, r := range records {
		messages = append(messages, &sarama.ProducerMessage{
			Topic:     compression,
			Timestamp: time.UnixMilli(r.timestampMs),
			Key:       sarama.StringEncoder(r.key),
			Value:     sarama.StringEncoder(r.value),
		})
	}
	check(producer.SendMessages(messages))
}

func sendWithFranz(server, compression string, records []record) {
	codec := map[string]kgo.CompressionCodec{
		"gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[compression]
	client, err := kgo.NewClient(
		kgo.SeedBrokers(server), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing(), kgo.DisableIdempotentWrite())
	check(err)
	defer client.Close()

	for _, r := range records {
		message := &kgo.Record{
			Topic: compression, Timestamp: time.UnixMilli(r.timestampMs), Key: []byte(r.key), Value: []byte(r.value),
		}
		client.Produce(context.Background(), message, func(_ *kgo.Record, err error) { check(err) })
	}
	check(client.Flush(context.Background()))
}

func main() {
	library, server := os.Args[1], os.Args[2]
	var records []record
	for {
		var r record
		if _, err := fmt.Scan(&r.timestampMs, &r.key, &r.value); err != nil {
			break
		}
		records = append(records, r)
	}

	send := map[string]func(string, string, []record){"sarama": sendWithSarama, "franz-go": sendWithFranz}[library]
	for _, compression := range []string{"gzip", "snappy", "lz4", "zstd"} {
		send(server, compression, records)
	}

	build, _ := debug.ReadBuildInfo()
	for _, module := range build.Deps {
		if strings.HasSuffix(module.Path, "/"+library) {
			fmt.Println(library, strings.TrimPrefix(module.Version, "v"))
		}
	}
}
