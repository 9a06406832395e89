// Runs calls of the Go library for ../store/store_test.py. ../store/README.md describes the protocol.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

var (
	ctx    = context.Background()
	output sync.Mutex
	pages  sync.Map // by the id of their scan
)

// list is printed with commas.
type list []any

func join(items []any, separator string) string {
	var words []string
	for _, item := range items {
		words = append(words, cmp.Or(show(item), "-"))
	}
	return strings.Join(words, separator)
}

func show(item any) string {
	switch v := item.(type) {
	case list:
		return join(v, ",")
	case kvorum.StoredEntry:
		return show(list{v.Key, v.Value, v.Version, v.CreatedVersion, v.WriteCount,
			v.Created.UnixMilli(), v.Modified.UnixMilli(), v.Expires})
	case kvorum.Position:
		return join(list{v.Generation, v.Epoch, v.Offset}, ":")
	case []byte:
		if len(v) > 100 {
			return fmt.Sprintf("%c*%d", v[0], len(v))
		}
		return string(v)
	case bool:
		return map[bool]string{false: "0", true: "1"}[v]
	}
	return fmt.Sprint(item)
}

func reply(id, kind string, items ...any) {
	output.Lock()
	defer output.Unlock()
	fmt.Println(join(append([]any{id, kind}, items...), " "))
}

func split(text, separator string) []string {
	words := strings.Split(text, separator)
	for i, word := range words {
		if word == "-" {
			words[i] = ""
		}
	}
	return words
}

func number(word string) int64 {
	n, _ := strconv.ParseInt(word, 10, 64) // an absent number is 0
	return n
}

func valueOf(word string) []byte {
	if char, count, ok := strings.Cut(word, "*"); ok {
		return bytes.Repeat([]byte(char), int(number(count)))
	}
	return []byte(word)
}

func rangeOf(words []string) kvorum.Range {
	return kvorum.Range{Prefix: words[0], Start: words[1], End: words[2]}
}

func optionsOf(ttl, version, writes string) (options []kvorum.WriteOption) {
	if ttl != "" {
		options = append(options, kvorum.WithTTL(time.Duration(number(ttl))*time.Second))
	}
	if version != "" {
		options = append(options, kvorum.IfVersion(number(version)))
	}
	if writes != "" {
		options = append(options, kvorum.IfWrites(number(writes)))
	}
	return options
}

func one[T any](result T, err error) ([]any, error) { return []any{result}, err }

func ifFound(err error, items ...any) ([]any, error) {
	if errors.Is(err, kvorum.ErrUnknownKey) {
		return nil, nil
	}
	return items, err
}

func getMany(space kvorum.Entries, keys []string) ([]any, error) {
	found, err := space.GetMany(ctx, keys...)
	items := []any{found.Position, found.IsAtomic}
	for _, key := range keys {
		if entry, ok := found.Entries[key]; ok {
			items = append(items, entry)
		} else {
			items = append(items, "")
		}
	}
	return items, err
}

func scan(space kvorum.Entries, id string, words []string) ([]any, error) {
	page, err := space.Scan(ctx, rangeOf(words), kvorum.ScanOptions{After: words[3], Limit: int(number(words[4])),
		Reverse: words[5] == "1", Delimiter: words[6], KeysOnly: words[7] == "1"})
	pages.Store(id, page)
	items := []any{page.Position, page.NextAfter}
	for _, entry := range page.Entries {
		items = append(items, entry)
	}
	for _, prefix := range page.Prefixes {
		items = append(items, prefix)
	}
	return items, err
}

func commit(transaction *kvorum.Transaction, steps []string) ([]any, error) {
	for _, step := range steps {
		switch words := split(step, ","); words[0] {
		case "version":
			transaction.RequireVersion(words[1], number(words[2]))
		case "writes":
			transaction.RequireWrites(words[1], number(words[2]))
		case "unchanged":
			page, _ := pages.Load(words[1])
			transaction.RequireUnchanged(page.(kvorum.Page))
		case "put":
			transaction.Put(words[1], valueOf(words[2]), optionsOf(words[3], "", "")...)
		case "delete":
			transaction.Delete(words[1])
		case "delete_range":
			transaction.DeleteRange(rangeOf(words[1:]))
		}
	}
	done, err := transaction.Commit(ctx)
	items := []any{done.Position}
	for _, result := range done.Results {
		items = append(items, list{result.Version, result.CreatedVersion, result.WriteCount, result.DeletedCount})
	}
	return items, err
}

func watch(space kvorum.Entries, id string, words []string) error {
	var options []kvorum.WatchOption
	if words[1] == "1" {
		options = append(options, kvorum.Exact())
	}
	if words[3] == "1" {
		options = append(options, kvorum.WithProgress())
	}
	var since kvorum.Position
	if _, err := fmt.Sscanf(words[2], "%d:%d:%d", &since.Generation, &since.Epoch, &since.Offset); err == nil {
		options = append(options, kvorum.Since(since))
	}
	for batch, err := range space.WatchBatches(ctx, words[0], options...) {
		if err != nil {
			return err
		}
		items := []any{batch.Position, batch.IsSnapshot}
		for _, event := range batch.Events {
			if event.Type == kvorum.EventPut {
				items = append(items, list{event.Type, event.StoredEntry})
			} else {
				items = append(items, list{event.Type, event.Key, event.Version})
			}
		}
		reply(id, "batch", items...)
	}
	return errors.New("the watch has ended without an error")
}

func execute(space kvorum.Entries, id, command string, words []string) ([]any, error) {
	switch command {
	case "put":
		return one(space.Put(ctx, words[0], valueOf(words[1]), optionsOf(words[2], words[3], words[4])...))
	case "update":
		options := optionsOf(words[2], words[3], "")
		if words[1] == "" {
			options = append(options, kvorum.KeepValue())
		}
		if words[2] == "" {
			options = append(options, kvorum.KeepOwner())
		}
		return one(space.Put(ctx, words[0], []byte(words[1]), options...))
	case "get":
		entry, err := space.Get(ctx, words[0])
		return ifFound(err, entry.Value, entry.Version)
	case "stat":
		entry, err := space.Stat(ctx, words[0])
		return ifFound(err, entry)
	case "delete":
		return one(space.Delete(ctx, words[0], optionsOf("", words[1], words[2])...))
	case "get_many":
		return getMany(space, words)
	case "scan":
		return scan(space, id, words)
	case "count":
		return one(space.Count(ctx, rangeOf(words), words[3]))
	case "delete_range":
		return one(space.DeleteRange(ctx, rangeOf(words)))
	case "delete_prefix":
		return one(space.DeletePrefix(ctx, words[0]))
	case "commit":
		return commit(space.Transaction(), words)
	case "watch":
		return nil, watch(space, id, words)
	}
	return nil, errors.New("unknown command")
}

func serve(client *kvorum.Client, words []string) {
	items, err := execute(client.Namespace(words[2]), words[0], words[1], words[3:])
	if failure := (*kvorum.Error)(nil); errors.As(err, &failure) && failure.Reason != 0 {
		reply(words[0], "error", failure.Reason, err)
	} else if err != nil {
		reply(words[0], "error", "", err)
	} else {
		reply(words[0], "ok", items...)
	}
}

func main() {
	client, err := kvorum.New(kvorum.Config{Endpoints: os.Args[1], Timeout: time.Minute, DisableBatching: os.Args[2] == "unary"})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		go serve(client, split(lines.Text(), " "))
	}
}
