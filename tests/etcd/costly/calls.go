package costly

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/genproto/googleapis/api/annotations"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// calls are encoded requests of one method, and the way to send them. They use plain HTTP, because gRPC's
// client would hold each whole response in memory, and parse it.
type calls struct {
	path                          string
	isJSON, isHTTP1               bool
	bodies                        [][]byte // used in turn
	callers, repeats, connections int
	reading                       string                        // "" reads each response, "slowly" at 320 KiB/s, "never" not at all, and "cancels" ends it after its head
	operation                     func(context.Context, *tally) // if it is set, it replaces the calls
}

// tally counts calls. A stream is accepted with its first response.
type tally struct {
	sent, accepted atomic.Int64
	refusal        atomic.Pointer[string] // the first one
}

func (t *tally) refuse(text string) { t.refusal.CompareAndSwap(nil, &text) }

// newCalls builds the calls of a method. Each of a stream's calls has `messages` requests.
func newCalls(c chooser, s *state, method protoreflect.MethodDescriptor, callers, repeats, messages int) *calls {
	k := &calls{
		path:    fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name()),
		callers: callers, repeats: repeats, connections: min(callers, 1+c.number("connections", 64)),
		reading: c.option("reading", "", "", "", "", "never", "cancels"),
	}
	rule, _ := proto.GetExtension(method.Options(), annotations.E_Http).(*annotations.HttpRule)
	if wire := c.option("wire", "", "", "", "", "json", "json-http1"); wire != "" && rule.GetPost() != "" {
		k.path, k.isJSON, k.isHTTP1 = rule.GetPost(), true, wire == "json-http1"
	}
	kind, _ := protoregistry.GlobalTypes.FindMessageByName(method.Input().FullName())
	items := 9_900 // just below Kvorum's limit for a transaction
	if (method.Name() == "Txn" || method.Name() == "Watch") && c.flag("is_huge", 4) {
		items = 100_000
	}
	items = min(items, c.scaled(10*items))
	b := builder{state: s}
	// These limits bound the time and the memory of the search itself.
	for bytesLeft, itemsLeft := c.scaled(64<<20), c.scaled(100_000); len(k.bodies) < callers*repeats && min(bytesLeft, itemsLeft) > 0; {
		var body []byte
		for i := 0; i < messages && min(bytesLeft, itemsLeft) > 0; i++ {
			b.bytesLeft, b.itemsLeft, b.putKeys = maxRequestBytes, items, map[int]bool{}
			request := kind.New()
			b.fill(c.in(string(method.Name())), request)
			body = k.appendTo(body, request.Interface())
			bytesLeft, itemsLeft = bytesLeft-(maxRequestBytes-b.bytesLeft), itemsLeft-(items-b.itemsLeft)
		}
		k.bodies = append(k.bodies, body)
	}
	return k
}

func chooseCalls(c chooser, s *state) *calls {
	name := cmp.Or(c.option("method", slices.Concat(methodOptions, []string{importMethod, importMethod, expiryMethod, expiryMethod})...), "Range")
	if operation := chooseOperation(c, s, name); operation != nil {
		return &calls{operation: operation}
	}
	method, messages := methods[name], 1
	if method.IsStreamingClient() {
		messages += c.amount("messages", 20_000)
	}
	callers := min(1+c.amount("callers", 3000), max(1, c.scaled(200_000)/messages))
	return newCalls(c, s, method, callers, 1+c.number("repeats", 8), messages)
}

func (k *calls) appendTo(body []byte, request proto.Message) []byte {
	if k.isJSON {
		text, _ := protojson.Marshal(request)
		return append(body, text...)
	}
	encoded, _ := proto.Marshal(request)
	return append(binary.BigEndian.AppendUint32(append(body, 0), uint32(len(encoded))), encoded...)
}

// send returns when all calls have ended, or soon after ctx has.
func (k *calls) send(ctx context.Context, address, token string, count *tally) {
	if k.operation != nil {
		k.operation(ctx, count)
		return
	}
	transport := &http.Transport{Protocols: &http.Protocols{}, MaxConnsPerHost: 1000, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 128 << 10}}
	transport.Protocols.SetHTTP1(k.isHTTP1)
	transport.Protocols.SetUnencryptedHTTP2(!k.isHTTP1)
	defer transport.CloseIdleConnections()
	routes := []http.RoundTripper{transport}
	for i := 0; i < k.connections && !k.isHTTP1; i++ {
		connection, err := transport.NewClientConn(ctx, "http", address)
		if err != nil {
			count.refuse(err.Error())
			return
		}
		defer connection.Close()
		routes = append(routes[:i], connection)
	}
	var callers sync.WaitGroup
	for caller := range k.callers {
		callers.Go(func() {
			for i := 0; i < k.repeats && ctx.Err() == nil; i++ {
				body := k.bodies[(i*k.callers+caller)%len(k.bodies)]
				request, _ := http.NewRequestWithContext(ctx, "POST", "http://"+address+k.path, bytes.NewReader(body))
				if k.isJSON {
					request.Header.Set("Authorization", token)
				} else if request.Header.Set("Content-Type", "application/grpc"); token != "" {
					request.Header.Set("Token", token)
				}
				k.call(routes[caller%len(routes)], request, count)
			}
		})
	}
	callers.Wait()
}

func (k *calls) call(route http.RoundTripper, request *http.Request, count *tally) {
	count.sent.Add(1)
	response, err := route.RoundTrip(request)
	if err != nil {
		count.refuse(err.Error())
		return
	}
	defer response.Body.Close()
	start := make([]byte, 200)
	length, _ := response.Body.Read(start)
	if length == 0 || response.StatusCode != http.StatusOK {
		count.refuse(response.Header.Get("Grpc-Message") + response.Trailer.Get("Grpc-Message") + string(start[:length]))
		return
	}
	count.accepted.Add(1)
	switch k.reading {
	case "":
		io.Copy(io.Discard, response.Body)
	case "slowly":
		for err == nil {
			time.Sleep(100 * time.Millisecond)
			_, err = io.CopyN(io.Discard, response.Body, 32<<10)
		}
	case "never":
		<-request.Context().Done()
	}
}
