// Reads the entries under "large/" with a released Go client. ../large_values.py describes the output.
package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"log"
	"os"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := must(kvorum.New(kvorum.Config{Endpoints: os.Args[1], Timeout: time.Minute}))
	defer client.Close()
	for event, err := range client.WatchPrefix(ctx, "large/") {
		switch must(event, err).Type {
		case kvorum.EventPut:
			fmt.Println("watch", event.Key, crc32.ChecksumIEEE(event.Value))
		case kvorum.EventDelete:
			fmt.Println("watch", event.Key, "deleted")
		}
		if event.Key == "large/~end" {
			break
		}
	}
	for _, entry := range must(client.List(ctx, "large/")) {
		fmt.Println("list", entry.Key, crc32.ChecksumIEEE(entry.Value))
		fmt.Println("get", entry.Key, crc32.ChecksumIEEE(must(client.Get(ctx, entry.Key)).Value))
	}
}
