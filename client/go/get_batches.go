package kvorum

import (
	"context"
	"runtime"

	"google.golang.org/protobuf/proto"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// maxGetBatches limits the batches in flight for one set of options. Later gets collect meanwhile.
const maxGetBatches = 2

// getOptions must be equal for the gets of a batch.
type getOptions struct {
	clusterID   string
	consistency v1.Consistency
}

// getQueue is guarded by its batcher's mutex.
type getQueue struct {
	waiting []*pendingGet
	senders int
}

// pendingGet is one attempt of a get. If done is closed without a result or an error, send it singly.
type pendingGet struct {
	name   v1.EntryKey
	done   chan struct{}
	header *v1.ResponseHeader // shared by the batch
	result *v1.GetEntriesResponse_Result
	err    error
}

// get sends one attempt of a get with GetMany. It joins only a batch that has not been sent, because
// an earlier read could miss a write that was acknowledged before this one began.
func (b *batcher) get(c *call) *Error {
	request := c.request.(*v1.GetEntryRequest)
	pending := &pendingGet{name: v1.EntryKey{Namespace: request.Namespace, Key: request.Key}, done: make(chan struct{})}
	b.enqueueGet(c.client, getOptions{request.ClusterId, request.Options.GetConsistency()}, pending)
	if !c.scope.await(pending.done) {
		return unanswered(&c.scope, true)
	}
	if pending.err != nil {
		return c.client.parseError(c.method, pending.err)
	}
	if item := pending.result.GetStatus(); item.GetReason() == v1.ErrorReason_UNKNOWN_KEY.String() {
		failure := itemError(item)
		failure.Metadata = map[string]string{"outcome": "not_executed", "retry": "no"}
		return failure
	}
	if pending.result.GetEntry() == nil {
		return errSendSingly // only a call of its own gives all details of another error
	}
	response := c.response.(*v1.GetEntryResponse)
	response.Reset()
	response.Header, response.Entry = pending.header, pending.result.Entry
	if !c.isPrivate {
		response.Header = proto.CloneOf(pending.header)
	}
	return nil
}

func (b *batcher) enqueueGet(client *Client, options getOptions, get *pendingGet) {
	b.mu.Lock()
	defer b.mu.Unlock()
	queue := b.getQueues[options]
	if queue == nil {
		queue = &getQueue{}
		b.getQueues[options] = queue
	}
	if queue.waiting = append(queue.waiting, get); queue.senders < maxGetBatches {
		queue.senders++
		go func() {
			for gets := b.takeGets(options); len(gets) > 0; gets = b.takeGets(options) {
				b.sendGets(client, options, gets)
			}
		}()
	}
}

// takeGets returns the next batch. If that is empty, the caller has stopped being a sender.
func (b *batcher) takeGets(options getOptions) []*pendingGet {
	runtime.Gosched() // lets the callers that are ready to run join this batch
	b.mu.Lock()
	defer b.mu.Unlock()
	queue := b.getQueues[options]
	count := min(len(queue.waiting), maxBatchCalls)
	gets := queue.waiting[:count]
	if queue.waiting = queue.waiting[count:]; count == 0 {
		if queue.senders--; queue.senders == 0 {
			delete(b.getQueues, options)
		}
	}
	return gets
}

func (b *batcher) sendGets(client *Client, options getOptions, gets []*pendingGet) {
	const method = v1.EntryService_GetMany_FullMethodName
	request := &v1.GetEntriesRequest{ClusterId: options.clusterID, Options: &v1.ReadOptions{Consistency: options.consistency},
		Names: make([]*v1.EntryKey, len(gets))}
	for i, get := range gets {
		request.Names[i] = &get.name
	}
	ctx, cancel := context.WithTimeout(context.Background(), defaultAttemptTimeout)
	defer cancel()
	response, err := v1.NewEntryServiceClient(b.conn).GetMany(ctx, request)
	if err == nil {
		client.noteSuccess(method)
	} else {
		failure := client.parseError(method, err)
		_, hasWorked := client.worked.Load(method)
		isRefused := failure.isRefusal() || !failure.isRetriable
		if isRefused || (failure.Reason == 0 && !hasWorked) {
			b.gets.noteRefusal()
		}
		if isRefused {
			err = nil
		}
	}
	for i, get := range gets {
		if get.header, get.err = response.GetHeader(), err; i < len(response.GetResults()) {
			get.result = response.Results[i]
		}
		close(get.done)
	}
}
