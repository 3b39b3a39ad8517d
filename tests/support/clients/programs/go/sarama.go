package main

import (
	"context"
	"crypto/tls"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// login is what sarama wants of a program that logs in by SCRAM.
type login struct {
	*scram.ClientConversation
}

func (one *login) Begin(user, password, identity string) error {
	client, err := scram.SHA512.NewClient(user, password, identity)
	if err == nil {
		one.ClientConversation = client.NewConversation()
	}
	return err
}

// saramaAdmin is sarama.
func saramaAdmin(brokers []string, trust *tls.Config, user, password string) (operations, error) {
	settings := sarama.NewConfig()
	settings.Version = sarama.MaxVersion
	settings.Net.TLS.Enable, settings.Net.TLS.Config = trust != nil, trust
	if user != "" {
		settings.Net.SASL.Enable = true
		settings.Net.SASL.Mechanism = sarama.SASLTypeSCRAMSHA512
		settings.Net.SASL.User, settings.Net.SASL.Password = user, password
		settings.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &login{} }
	}
	admin, err := sarama.NewClusterAdmin(brokers, settings)
	if err != nil {
		return nil, err
	}
	return operations{
		"topics": func(context.Context) error {
			_, err := admin.ListTopics()
			return err
		},
		"create": func(context.Context) error {
			return admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false)
		},
		"cluster": func(context.Context) error {
			_, _, err := admin.DescribeCluster()
			return err
		},
		"configs": func(context.Context) error {
			_, err := admin.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: topic})
			return err
		},
		"alter": func(context.Context) error {
			value := configValue
			change := sarama.IncrementalAlterConfigsEntry{Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &value}
			changes := map[string]sarama.IncrementalAlterConfigsEntry{config: change}
			return admin.IncrementalAlterConfig(sarama.TopicResource, topic, changes, false)
		},
	}, nil
}
