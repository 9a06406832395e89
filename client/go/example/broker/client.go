package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

const retryTimeout = 30 * time.Second // longer than a failover

// httpClient follows redirects, and uses no proxy. The address of a deleted pod can drop connection attempts silently.
var httpClient = &http.Client{Transport: &http.Transport{DialContext: (&net.Dialer{Timeout: maxLag}).DialContext}}

// call sends a string as it is and any other request as JSON, and decodes the response.
func call(ctx context.Context, timeout time.Duration, method, address, path string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	text, isText := request.(string)
	body, err := []byte(text), error(nil)
	if !isText {
		if body, err = json.Marshal(request); err != nil {
			return err
		}
	}
	sent, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	received, err := httpClient.Do(sent)
	if err != nil {
		return err
	}
	defer received.Body.Close()
	if received.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(io.LimitReader(received.Body, 1000))
		return refusal{received.StatusCode, strings.TrimSpace(string(reason))}
	}
	return json.UnmarshalRead(received.Body, response)
}

// remote is a partition as its producers and consumers see it.
type remote struct {
	brokers []string
	path    string
}

func parseRemote(flags *flag.FlagSet, arguments []string) (remote, error) {
	usual := cmp.Or(os.Getenv("BROKER_ADDRESSES"), "localhost:9001,localhost:9002,localhost:9003")
	brokers := flags.String("brokers", usual, "ask these `addresses` for the leader")
	partition := flags.Int("partition", 0, "use this partition")
	if flags.Parse(arguments); flags.NArg() != 1 {
		return remote{}, fmt.Errorf("usage: %s [FLAGS] TOPIC, with all flags before the topic", flags.Name())
	}
	return remote{strings.Split(*brokers, ","), fmt.Sprintf("/topics/%s/%d/", url.PathEscape(flags.Arg(0)), *partition)}, nil
}

// call tries the brokers in turn. A retry can store a message twice.
func (r remote) call(method, path string, request, response any) error {
	var reason error // a broker's refusal says more than a later attempt to reach a dead one
	for attempt, start := 0, time.Now(); time.Since(start) < retryTimeout; attempt++ {
		err := call(context.Background(), requestTimeout+time.Second, method, r.brokers[attempt%len(r.brokers)], r.path+path, request, response)
		refused, isRefused := errors.AsType[refusal](err)
		if err == nil || (isRefused && refused.status != http.StatusServiceUnavailable) {
			return err
		}
		if _, wasRefused := errors.AsType[refusal](reason); isRefused || !wasRefused {
			reason = err
		}
		time.Sleep(retryPause)
	}
	return reason
}

// produce sends each line of the standard input as one message.
func produce(arguments []string) error {
	partition, err := parseRemote(flag.NewFlagSet("broker produce", flag.ExitOnError), arguments)
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Buffer(nil, 2*maxMessageBytes); lines.Scan(); {
		var stored offsetBody
		if err := partition.call("POST", "messages", lines.Text(), &stored); err != nil {
			return err
		}
		fmt.Println("stored at offset", stored.Offset)
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("a message can have at most %d bytes", maxMessageBytes)
	}
	return lines.Err()
}

// consume prints the messages that a group has not consumed yet, and stores the group's new offset.
func consume(arguments []string) error {
	flags := flag.NewFlagSet("broker consume", flag.ExitOnError)
	group := flags.String("group", "default", "continue where this consumer group has stopped")
	partition, err := parseRemote(flags, arguments)
	if err != nil {
		return err
	}
	var next offsetBody
	groupPath := "groups/" + url.PathEscape(*group)
	for err = partition.call("GET", groupPath, "", &next); err == nil; err = partition.call("PUT", groupPath, next, &next) {
		var batch messagesBody
		if err := partition.call("GET", fmt.Sprint("messages?from=", next.Offset), "", &batch); err != nil || len(batch.Messages) == 0 {
			return err
		}
		if _, err := fmt.Println(strings.Join(batch.Messages, "\n")); err != nil {
			return err
		}
		next.Offset += int64(len(batch.Messages))
	}
	return err
}
