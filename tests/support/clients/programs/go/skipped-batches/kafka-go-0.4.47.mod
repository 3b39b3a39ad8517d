// The release of kafka-go that is compared with the latest one, for `go build -modfile`.
module example.com/clients

go 1.26.8

require github.com/segmentio/kafka-go v0.4.47

require (
	github.com/klauspost/compress v1.15.9 // indirect
	github.com/pierrec/lz4/v4 v4.1.15 // indirect
)
