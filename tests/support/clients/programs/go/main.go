// Clients for Go. Before what ../operations.py says comes the name of the client.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"
)

const (
	topic       = "orders"
	config      = "retention.ms"
	configValue = "60000"
	stale       = 9990
)

type operations map[string]func(context.Context) error

var (
	clients = map[string]func(brokers []string, trust *tls.Config, user, password string) (operations, error){
		"franz-go": franzGo,
		"kafka-go": kafkaGo,
		"sarama":   saramaAdmin,
	}
)

func main() {
	available, err := clients[os.Args[1]](
		strings.Split(os.Args[2], ","), trusted(), os.Getenv("SASL_USER"), os.Getenv("SASL_PASSWORD"))
	code := 0
	for _, name := range os.Args[3:] {
		outcome := "lacks"
		if do, found := available[name]; found || err != nil {
			failure := err
			if failure == nil {
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				failure = do(ctx)
				cancel()
			}
			outcome = "done"
			if failure != nil {
				outcome = "failed " + strings.ReplaceAll(failure.Error(), "\n", " ")
			}
		}
		fmt.Println(outcome)
		if outcome != "done" {
			code = 1
		}
	}
	os.Exit(code)
}

func trusted() *tls.Config {
	file := os.Getenv("CA_FILE")
	if file == "" {
		return nil
	}
	authority, err := os.ReadFile(file)
	if err != nil {
		panic(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(authority)
	return &tls.Config{RootCAs: pool}
}
