package main

import (
	"context"
	"crypto/tls"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// franzGo is franz-go: its admin client kadm, and for what that lacks requests of kmsg.
func franzGo(brokers []string, trust *tls.Config, user, password string) (operations, error) {
	options := []kgo.Opt{kgo.SeedBrokers(brokers...)}
	if trust != nil {
		options = append(options, kgo.DialTLSConfig(trust))
	}
	if user != "" {
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(client)
	return operations{
		"topics": func(ctx context.Context) error {
			_, err := admin.ListTopics(ctx)
			return err
		},
		"create": func(ctx context.Context) error {
			_, err := admin.CreateTopic(ctx, 1, 1, nil, topic)
			return err
		},
		"cluster": func(ctx context.Context) error {
			_, err := admin.BrokerMetadata(ctx)
			return err
		},
		"configs": func(ctx context.Context) error {
			found, err := admin.DescribeTopicConfigs(ctx, topic)
			if err != nil {
				return err
			}
			return found[0].Err
		},
		"alter": func(ctx context.Context) error {
			value := configValue
			found, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: config, Value: &value}}, topic)
			if err != nil {
				return err
			}
			return found[0].Err
		},
		"features": func(ctx context.Context) error {
			_, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
			return err
		},
		"quorum": func(ctx context.Context) error {
			request := kmsg.NewPtrDescribeQuorumRequest()
			partition := kmsg.NewDescribeQuorumRequestTopicPartition()
			log := kmsg.NewDescribeQuorumRequestTopic()
			log.Topic, log.Partitions = "__cluster_metadata", append(log.Partitions, partition)
			request.Topics = append(request.Topics, log)
			found, err := request.RequestWith(ctx, client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(found.ErrorCode)
		},
		"unregister": func(ctx context.Context) error {
			request := kmsg.NewPtrUnregisterControllerRequest()
			request.ControllerID = stale
			found, err := request.RequestWith(ctx, client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(found.ErrorCode)
		},
	}, nil
}
