// Copies a topic with franz-go's default auto-commit. Arguments: BOOTSTRAP_SERVER INPUT OUTPUT GROUP.
//
// It writes all records of a poll before it polls again. It also builds with 0.9.0, which has no kadm package.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	pollTimeout     = 200 * time.Millisecond
	latestTimestamp = -1
)

func main() {
	if err := copyTopic(context.Background(), os.Args[1], os.Args[2], os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

func copyTopic(ctx context.Context, bootstrapServer, inputTopic, outputTopic, group string) error {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(bootstrapServer, ",")...),
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics(inputTopic),
	)
	if err != nil {
		return err
	}
	defer client.Close()

	endOffsets, err := listEndOffsets(ctx, client, inputTopic)
	if err != nil {
		return err
	}
	for !hasReached(client, inputTopic, endOffsets) {
		if err := copyBatch(ctx, client, outputTopic); err != nil {
			return err
		}
	}
	// The documentation asks for this before Close, since auto-commit omits the last poll.
	return client.CommitUncommittedOffsets(ctx)
}

func copyBatch(ctx context.Context, client *kgo.Client, outputTopic string) error {
	pollContext, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	fetches := client.PollFetches(pollContext)
	for _, failure := range fetches.Errors() {
		// The client recovers from fetch errors by itself.
		if !errors.Is(failure.Err, context.DeadlineExceeded) {
			log.Print(failure.Err)
		}
	}
	var batch []*kgo.Record
	fetches.EachRecord(func(input *kgo.Record) {
		batch = append(batch, &kgo.Record{Topic: outputTopic, Key: input.Key, Value: input.Value})
	})
	return client.ProduceSync(ctx, batch...).FirstErr()
}

// hasReached reports whether each partition is committed or polled up to its end offset.
func hasReached(client *kgo.Client, topic string, endOffsets map[int32]int64) bool {
	polled := client.UncommittedOffsets()[topic]
	committed := client.CommittedOffsets()[topic]
	for partition, endOffset := range endOffsets {
		if max(polled[partition].Offset, committed[partition].Offset) < endOffset {
			return false
		}
	}
	return true
}

func listEndOffsets(ctx context.Context, client *kgo.Client, topic string) (map[int32]int64, error) {
	metadataRequest := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	metadata, err := metadataRequest.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(metadata.Topics[0].ErrorCode); err != nil {
		return nil, err
	}

	requestTopic := kmsg.ListOffsetsRequestTopic{Topic: topic}
	for _, partition := range metadata.Topics[0].Partitions {
		requestPartition := kmsg.NewListOffsetsRequestTopicPartition()
		requestPartition.Partition = partition.Partition
		requestPartition.Timestamp = latestTimestamp
		requestTopic.Partitions = append(requestTopic.Partitions, requestPartition)
	}
	request := kmsg.NewListOffsetsRequest()
	request.Topics = append(request.Topics, requestTopic)
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}

	endOffsets := map[int32]int64{}
	for _, partition := range response.Topics[0].Partitions {
		if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
			return nil, err
		}
		endOffsets[partition.Partition] = partition.Offset
	}
	return endOffsets, nil
}
