// Gives the batch vectors of the category "skipped" to the reader of kafka-go's Conn, which its Reader uses too.
//
// The argument is the path of RecordBatch.json. For each vector, the program prints the offsets of the returned records
// and the offset of the next Fetch, or the panic. It needs no node, since it responds to the client through a pipe.
package main

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"

	"github.com/segmentio/kafka-go"
)

const (
	apiVersionsKey = 18
	// The response of version 0 that offers only version 2 of Fetch, whose response has the fewest fields.
	apiVersionsResponse = "0000" + "00000001" + "0001" + "0002" + "0002"
	// The response up to its records: no throttle, the topic "t", partition 0, no error and the high watermark 4096.
	fetchResponseStart = "00000000" + "00000001" + "000174" + "00000001" + "00000000" + "0000" + "0000000000001000"
)

func respond(conn net.Conn, records string) {
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		request := make([]byte, size)
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		body := fmt.Sprintf("%s%08x%s", fetchResponseStart, len(records)/2, records)
		if binary.BigEndian.Uint16(request) == apiVersionsKey {
			body = apiVersionsResponse
		}
		correlationID := request[4:8]
		frame, _ := hex.DecodeString(fmt.Sprintf("%08x%x%s", len(correlationID)+len(body)/2, correlationID, body))
		conn.Write(frame)
	}
}

func fetch(records string, offset int64) (result string) {
	defer func() {
		if cause := recover(); cause != nil {
			result = fmt.Sprint("panic: ", cause)
		}
	}()
	client, server := net.Pipe()
	defer client.Close()
	go respond(server, records)

	conn := kafka.NewConn(client, "t", 0)
	conn.Seek(offset, kafka.SeekAbsolute|kafka.SeekDontCheck)
	batch := conn.ReadBatch(1, 1<<20)
	var offsets []int64
	for {
		message, err := batch.ReadMessage()
		if errors.Is(err, io.EOF) {
			return fmt.Sprintf("offsets %v, next %d", offsets, batch.Offset())
		} else if err != nil {
			return fmt.Sprint("error: ", err)
		}
		offsets = append(offsets, message.Offset)
	}
}

func main() {
	var file struct {
		ValidBatches []struct {
			Name, Category, Data string
			Batches              []struct {
				BaseOffset int64 `json:",string"`
			}
		}
	}
	text, err := os.ReadFile(os.Args[1])
	if err != nil || json.Unmarshal(text, &file) != nil {
		log.Fatal("cannot read the vectors")
	}
	for _, vector := range file.ValidBatches {
		if vector.Category == "skipped" {
			fmt.Printf("%s: %s\n", vector.Name, fetch(vector.Data, vector.Batches[0].BaseOffset))
		}
	}
}
