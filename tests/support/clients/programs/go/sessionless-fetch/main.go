// Shows whether franz-go still fetches a partition after an empty response. Argument: BOOTSTRAP_SERVER.
//
// It needs only franz-go and a plaintext Kafka node with max.incremental.fetch.session.cache.slots=0, so that it can go
// into a bug report. It leaves a topic with a new name.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func main() {
	topic := fmt.Sprint("sessionless-", time.Now().UnixNano())
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(time.Second))
	check(err)
	creation := kmsg.NewPtrCreateTopicsRequest()
	creation.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}
	_, err = creation.RequestWith(context.Background(), client)
	check(err)

	for _, name := range []string{"first", "second"} {
		check(client.ProduceSync(context.Background(), &kgo.Record{Topic: topic}).FirstErr())
		deadline, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		isFetched := false
		for !isFetched && deadline.Err() == nil {
			isFetched = !client.PollFetches(deadline).RecordIter().Done()
		}
		cancel()
		fmt.Println(name, "record fetched:", isFetched)
		// Meanwhile, a Fetch returns no records.
		time.Sleep(3 * time.Second)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
