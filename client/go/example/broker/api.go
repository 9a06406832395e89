package main

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
	"uuid"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

const (
	maxMessageBytes = 64 << 10
	maxBodyBytes    = 64 << 20 // fits a batch whose every character is escaped
	requestTimeout  = 10 * time.Second
)

var groupPattern = regexp.MustCompile(`^\w[\w.-]{0,99}$`)

type offsetBody struct {
	Offset int64 `json:"offset"`
}

type messagesBody struct {
	Messages []string `json:"messages"`
}

func (b *broker) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /topics/{topic}/{partition}/messages", b.handle(b.onLeader(b.postMessage)))
	mux.Handle("GET /topics/{topic}/{partition}/messages", b.handle(b.onLeader(b.getMessages)))
	mux.Handle("PUT /topics/{topic}/{partition}/groups/{group}", b.handle(b.onLeader(b.putOffset)))
	mux.Handle("GET /topics/{topic}/{partition}/groups/{group}", b.handle(b.onLeader(b.getOffset)))
	mux.Handle("POST /topics/{topic}/{partition}/replica", b.handle(b.follow))
	mux.HandleFunc("GET /readyz", b.getReadiness)
	return http.MaxBytesHandler(mux, maxBodyBytes)
}

// getReadiness succeeds if this broker is in the ISR of all its partitions, so that a rollout can stop the next one.
func (b *broker) getReadiness(w http.ResponseWriter, _ *http.Request) {
	metadata := b.node.Metadata()
	if own, exists := metadata.Brokers[b.id]; !exists || own.Epoch != b.node.Epoch() || own.IsFenced {
		http.Error(w, "the broker is not active", http.StatusServiceUnavailable)
		return
	}
	for name, topic := range metadata.Topics {
		for index, state := range topic.Partitions {
			if !topic.IsExclusive && slices.Contains(state.Replicas, b.id) && !slices.Contains(state.ISR, b.id) {
				http.Error(w, fmt.Sprintf("%s/%d is not in sync", name, index), http.StatusServiceUnavailable)
				return
			}
		}
	}
}

func (b *broker) postMessage(l *leader, r *http.Request) (any, error) {
	text, err := io.ReadAll(io.LimitReader(r.Body, maxMessageBytes+1))
	if err != nil || len(text) > maxMessageBytes || !utf8.Valid(text) {
		return nil, refuse(http.StatusBadRequest, "a message must be UTF-8 text of at most %d bytes", maxMessageBytes)
	}
	// Kvorum streams the configs that start with "custom." without interpreting them.
	if b.node.Metadata().TopicConfig(l.Topic, "custom.format") == "json" && !jsontext.Value(text).IsValid() {
		return nil, refuse(http.StatusBadRequest, "topic %s accepts only JSON", l.Topic)
	}
	offset, err := l.produce(r.Context(), string(text))
	return offsetBody{offset}, err
}

func (b *broker) getMessages(l *leader, r *http.Request) (any, error) {
	from, err := strconv.ParseInt(cmp.Or(r.FormValue("from"), "0"), 10, 64)
	if err != nil || from < 0 {
		return nil, refuse(http.StatusBadRequest, "from must be an offset of at least 0")
	}
	messages, _, err := l.committed(from)
	var body messagesBody
	for _, each := range messages {
		body.Messages = append(body.Messages, each.Text)
	}
	return body, err
}

func (b *broker) putOffset(l *leader, r *http.Request) (any, error) {
	key, err := offsetKey(l, r)
	if err != nil {
		return nil, err
	}
	body := offsetBody{-1}
	if err := json.UnmarshalRead(r.Body, &body); err != nil || body.Offset < 0 {
		return nil, refuse(http.StatusBadRequest, `the body must look like {"offset": 7}`)
	}
	if _, highWatermark, err := l.committed(body.Offset); err != nil {
		return nil, err
	} else if body.Offset > highWatermark {
		return nil, refuse(http.StatusBadRequest, "the offset is beyond the partition's end, which is %d", highWatermark)
	}
	// This broker may have been deposed without knowing it. The guard makes Kvorum refuse the write then.
	_, err = b.offsets.Put(r.Context(), key, strconv.AppendInt(nil, body.Offset, 10), kvorum.If(l.Guard()))
	return body, err
}

func (b *broker) getOffset(l *leader, r *http.Request) (any, error) {
	key, err := offsetKey(l, r)
	if err != nil {
		return nil, err
	}
	entry, err := b.offsets.Get(r.Context(), key)
	if errors.Is(err, kvorum.ErrUnknownKey) {
		return offsetBody{0}, nil
	} else if err != nil {
		return nil, err
	}
	offset, err := strconv.ParseInt(string(entry.Value), 10, 64)
	return offsetBody{offset}, err
}

// offsetKey uses the topic's id, so that a new topic with an old name starts without offsets.
func offsetKey(l *leader, r *http.Request) (string, error) {
	if !groupPattern.MatchString(r.PathValue("group")) {
		return "", refuse(http.StatusBadRequest, "a group's name must match %s", groupPattern)
	}
	return fmt.Sprintf("%s/%d/%s", l.TopicID, l.Partition, r.PathValue("group")), nil
}

// partition is the one that a request's path names.
type partition struct {
	topic         string
	topicID       uuid.UUID
	index         int32
	leaderAddress string // empty if there is no leader
}

type handler func(partition, *http.Request) (any, error)

// onLeader runs next if this broker leads the partition, and otherwise redirects the request.
func (b *broker) onLeader(next func(*leader, *http.Request) (any, error)) handler {
	return func(p partition, r *http.Request) (any, error) {
		if l := b.store.leader(p.topicID, p.index); l != nil {
			return next(l, r)
		}
		if p.leaderAddress == "" || b.node.Leadership(p.topic, p.index) != nil {
			return nil, errUnavailable
		}
		return nil, refuse(http.StatusTemporaryRedirect, "the leader is %s", p.leaderAddress)
	}
}

// handle looks the partition up, and sends the result of next as JSON.
func (b *broker) handle(next handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		metadata, name := b.node.Metadata(), r.PathValue("topic")
		index, err := strconv.ParseInt(r.PathValue("partition"), 10, 32)
		state, exists := metadata.Topics[name].Partitions[int32(index)]
		if metadata.Position.Offset == 0 {
			http.Error(w, "the broker is starting; try again", http.StatusServiceUnavailable)
			return
		} else if err != nil || !exists {
			http.Error(w, "there is no such topic or partition", http.StatusNotFound)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		p := partition{name, metadata.Topics[name].ID, int32(index), metadata.Brokers[state.Leader].Address}
		body, err := next(p, r.WithContext(ctx))
		if refused, ok := errors.AsType[refusal](err); ok {
			if refused.status == http.StatusTemporaryRedirect {
				w.Header().Set("Location", "http://"+p.leaderAddress+r.URL.RequestURI())
			}
			http.Error(w, refused.text, refused.status)
		} else if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			w.Header().Set("Content-Type", "application/json")
			json.MarshalWrite(w, body)
		}
	}
}

// refusal is an error with an HTTP status.
type refusal struct {
	status int
	text   string
}

func (r refusal) Error() string { return r.text }

func refuse(status int, format string, arguments ...any) error {
	return refusal{status, fmt.Sprintf(format, arguments...)}
}
