package main

import (
	"context"
	"crypto/tls"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl/scram"
)

// kafkaGo is kafka-go.
func kafkaGo(brokers []string, trust *tls.Config, user, password string) (operations, error) {
	transport := &kafka.Transport{TLS: trust}
	if user != "" {
		mechanism, err := scram.Mechanism(scram.SHA512, user, password)
		if err != nil {
			return nil, err
		}
		transport.SASL = mechanism
	}
	client := &kafka.Client{Addr: kafka.TCP(brokers...), Transport: transport}
	metadata := func(ctx context.Context) error {
		_, err := client.Metadata(ctx, &kafka.MetadataRequest{})
		return err
	}
	return operations{
		"topics":  metadata,
		"cluster": metadata,
		"create": func(ctx context.Context) error {
			found, err := client.CreateTopics(ctx, &kafka.CreateTopicsRequest{
				Topics: []kafka.TopicConfig{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}},
			})
			if err != nil {
				return err
			}
			return found.Errors[topic]
		},
		"configs": func(ctx context.Context) error {
			found, err := client.DescribeConfigs(ctx, &kafka.DescribeConfigsRequest{
				Resources: []kafka.DescribeConfigRequestResource{{ResourceType: kafka.ResourceTypeTopic, ResourceName: topic}},
			})
			if err != nil {
				return err
			}
			return found.Resources[0].Error
		},
		"alter": func(ctx context.Context) error {
			found, err := client.IncrementalAlterConfigs(ctx, &kafka.IncrementalAlterConfigsRequest{
				Resources: []kafka.IncrementalAlterConfigsRequestResource{{
					ResourceType: kafka.ResourceTypeTopic,
					ResourceName: topic,
					Configs: []kafka.IncrementalAlterConfigsRequestConfig{{
						Name: config, Value: configValue, ConfigOperation: kafka.ConfigOperationSet,
					}},
				}},
			})
			if err != nil {
				return err
			}
			return found.Resources[0].Error
		},
	}, nil
}
