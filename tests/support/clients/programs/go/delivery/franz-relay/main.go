// Copies a topic exactly once with franz-go. Arguments: BOOTSTRAP_SERVER INPUT OUTPUT GROUP.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	batchSize   = 5
	pollTimeout = 200 * time.Millisecond
)

func main() {
	if err := copyTopic(context.Background(), os.Args[1], os.Args[2], os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

func copyTopic(ctx context.Context, bootstrapServer, inputTopic, outputTopic, group string) error {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(bootstrapServer, ",")...),
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics(inputTopic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.TransactionalID(group),
		kgo.DefaultProduceTopic(outputTopic),
	)
	if err != nil {
		return err
	}
	defer session.Close()

	// This comes first, because it ends the open transaction of an earlier run, which blocks reading the offsets.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		return err
	}
	admin := kadm.NewClient(session.Client())
	endOffsets, err := admin.ListEndOffsets(ctx, inputTopic)
	if err := errors.Join(err, endOffsets.Error()); err != nil {
		return err
	}
	for {
		committed, err := admin.FetchOffsets(ctx, group)
		if err != nil {
			return err
		}
		if hasReached(committed, endOffsets) {
			return nil
		}
		if err := copyBatch(ctx, session); err != nil {
			return err
		}
	}
}

func hasReached(committed kadm.OffsetResponses, endOffsets kadm.ListedOffsets) bool {
	reached := true
	endOffsets.Each(func(end kadm.ListedOffset) {
		offset, _ := committed.Lookup(end.Topic, end.Partition)
		if max(offset.At, 0) < end.Offset {
			reached = false
		}
	})
	return reached
}

// copyBatch copies the next records in one transaction. After an abort, the session rewinds to the committed offsets.
func copyBatch(ctx context.Context, session *kgo.GroupTransactSession) error {
	pollContext, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	fetches := session.PollRecords(pollContext, batchSize)
	fetches.EachError(func(_ string, _ int32, err error) {
		// The client recovers from fetch errors by itself.
		if !errors.Is(err, context.DeadlineExceeded) {
			log.Print(err)
		}
	})
	if fetches.NumRecords() == 0 {
		return nil
	}

	if err := session.Begin(); err != nil {
		return err
	}
	var batch []*kgo.Record
	for _, input := range fetches.Records() {
		batch = append(batch, &kgo.Record{Key: input.Key, Value: input.Value})
	}
	isWritten := session.ProduceSync(ctx, batch...).FirstErr() == nil
	_, err := session.End(ctx, kgo.TransactionEndTry(isWritten))
	return err
}
