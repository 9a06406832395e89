package kvorum

import (
	"context"
	"io"
	"runtime"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	pipelineIdleTime = time.Second
	fullMessageBytes = 1 << 20
)

// The field numbers of WriteRequest and PipelinedWrite. Each caller encodes its own write, so that
// an invalid one cannot fail a whole message.
const (
	writesField                        protowire.Number = 1
	tagField, timeoutField             protowire.Number = 1, 2
	commitField, putField, deleteField protowire.Number = 3, 4, 5
)

// pipelineField returns the field of a PipelinedWrite that can carry the call's request, or 0.
func pipelineField(c *call) protowire.Number {
	switch {
	case isCall[*v1.PutEntryRequest, *v1.PutEntryResponse](c, v1.EntryService_Put_FullMethodName):
		return putField
	case isCall[*v1.DeleteEntryRequest, *v1.DeleteEntryResponse](c, v1.EntryService_Delete_FullMethodName):
		return deleteField
	case isCall[*v1.CommitRequest, *v1.CommitResponse](c, v1.MetadataService_Commit_FullMethodName):
		return commitField
	}
	return 0
}

func isCall[Request, Response any](c *call, method string) bool {
	_, hasRequest := c.request.(Request)
	_, hasResponse := c.response.(Response)
	return hasRequest && hasResponse && c.method == method
}

// pendingWrite is one attempt of a write. The pipeline's mutex guards it until done has a value.
type pendingWrite struct {
	tag     uint64
	encoded []byte // a PipelinedWrite
	isSent  bool
	done    wakeup
	result  *v1.PipelinedResult
	end     error // the status of a pipeline that may have executed the write without a result
}

// Answered writes are reused, because the garbage collector is the largest cost of a batched call.
var pendingWrites = sync.Pool{New: func() any { return &pendingWrite{done: make(wakeup, 1)} }}

func (w *pendingWrite) encode(c *call) (err error) {
	timeout := max(min(time.Until(c.scope.deadline), defaultAttemptTimeout).Milliseconds(), 1)
	out := protowire.AppendVarint(protowire.AppendTag(w.encoded[:0], tagField, protowire.VarintType), w.tag)
	out = protowire.AppendVarint(protowire.AppendTag(out, timeoutField, protowire.VarintType), uint64(timeout))
	out = protowire.AppendTag(out, pipelineField(c), protowire.BytesType)
	out = protowire.AppendVarint(out, uint64(proto.Size(c.request)))
	w.encoded, err = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(out, c.request)
	return err
}

// write sends one attempt of a write on the connection's pipeline.
func (b *batcher) write(c *call) *Error {
	c.updateAge()
	pending := pendingWrites.Get().(*pendingWrite)
	*pending = pendingWrite{tag: b.lastTag.Add(1), encoded: pending.encoded, done: pending.done}
	if err := pending.encode(c); err != nil {
		return invalidArgument("%v", err)
	}
	p := b.enqueue(c.client, pending)
	if !c.scope.await(pending.done) {
		wasSent := p.abandon(pending)
		if c.scope.err() != context.Canceled {
			p.retire() // the leader may hang
		}
		return unanswered(&c.scope, wasSent)
	}
	if pending.end != nil {
		return c.client.parseError(c.method, pending.end)
	}
	result := pending.result
	if pending.isSent { // otherwise the queue may still hold it
		pendingWrites.Put(pending)
	}
	return c.takeResult(result)
}

func (c *call) takeResult(result *v1.PipelinedResult) *Error {
	var answer proto.Message
	switch result := result.GetResult().(type) {
	case *v1.PipelinedResult_Failure_:
		return c.client.parseError(c.method, pipelinedError(result.Failure))
	case *v1.PipelinedResult_PutEntry:
		answer = result.PutEntry
	case *v1.PipelinedResult_DeleteEntry:
		answer = result.DeleteEntry
	case *v1.PipelinedResult_Commit:
		answer = result.Commit
	}
	response := c.response.(proto.Message)
	if answer == nil || answer.ProtoReflect().Descriptor() != response.ProtoReflect().Descriptor() {
		return errSendSingly
	}
	if c.isPrivate {
		c.response = answer
		return nil
	}
	proto.Reset(response)
	proto.Merge(response, answer)
	return nil
}

// enqueue opens a new pipeline if the last one takes no more writes.
func (b *batcher) enqueue(client *Client, write *pendingWrite) *pipeline {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pipeline == nil || !b.pipeline.add(write) {
		ctx, cancel := context.WithCancel(context.Background()) // closing the connection also ends it
		b.pipeline = &pipeline{client: client, batcher: b, cancel: cancel, work: make(wakeup, 1), waiting: map[uint64]*pendingWrite{}}
		b.pipeline.add(write)
		go b.pipeline.run(ctx)
	}
	return b.pipeline
}

// pipeline is one call of PipelineService.Write, with a goroutine for each direction.
type pipeline struct {
	client  *Client
	batcher *batcher
	cancel  context.CancelFunc
	work    wakeup

	mu          sync.Mutex
	queue       []*pendingWrite          // not yet sent
	waiting     map[uint64]*pendingWrite // by tag; those whose caller still waits
	isRetired   bool                     // it takes no more writes
	hasAnswered bool
}

func (p *pipeline) add(write *pendingWrite) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isRetired {
		return false
	}
	p.waiting[write.tag] = write
	if p.queue = append(p.queue, write); len(p.queue) == 1 {
		p.work.notify()
	}
	return true
}

// abandon reports whether the write was sent. If not, it never will be.
func (p *pipeline) abandon(write *pendingWrite) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, write.tag)
	return write.isSent
}

// retire lets the accepted writes finish, and then ends the call even if the leader hangs. If the
// call has never responded, a proxy may buffer its messages, so batching pauses.
func (p *pipeline) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isRetired {
		if !p.hasAnswered {
			p.batcher.writes.noteRefusal()
		}
		p.isRetired = true
		p.work.notify()
		time.AfterFunc(defaultAttemptTimeout, p.cancel)
	}
}

func (p *pipeline) run(ctx context.Context) {
	defer p.cancel()
	firstResponse := time.AfterFunc(pipelineIdleTime, p.retire)
	defer firstResponse.Stop()
	stream, err := v1.NewPipelineServiceClient(p.batcher.conn).Write(ctx)
	if err == nil {
		go p.send(ctx, stream)
	}
	for err == nil {
		var response *v1.WriteResponse
		if response, err = stream.Recv(); err == nil {
			firstResponse.Stop()
			p.deliver(response.Results)
		}
	}
	p.finish(err)
}

func (p *pipeline) send(ctx context.Context, stream v1.PipelineService_WriteClient) {
	idle := time.NewTimer(pipelineIdleTime)
	defer idle.Stop()
	var encoded []byte // Send copies it
	for {
		runtime.Gosched() // lets the callers that are ready to run join this message
		var isRetired bool
		encoded, isRetired = p.takeMessage(encoded[:0])
		if len(encoded) > 0 {
			message := &v1.WriteRequest{}
			message.ProtoReflect().SetUnknown(encoded)
			if stream.Send(message) != nil {
				return // Recv reports the reason
			}
			idle.Reset(pipelineIdleTime)
			continue
		}
		if isRetired {
			stream.CloseSend()
			return
		}
		select {
		case <-p.work:
		case <-idle.C:
			p.retire()
		case <-ctx.Done():
			return
		}
	}
}

// takeMessage appends a WriteRequest with the next writes to encoded.
func (p *pipeline) takeMessage(encoded []byte) (_ []byte, isRetired bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := 0
	for count := 0; taken < len(p.queue) && count < maxBatchCalls && len(encoded) < fullMessageBytes; taken++ {
		if write := p.queue[taken]; p.waiting[write.tag] != nil {
			write.isSent, count = true, count+1
			encoded = protowire.AppendBytes(protowire.AppendTag(encoded, writesField, protowire.BytesType), write.encoded)
		}
	}
	p.queue = slices.Delete(p.queue, 0, taken)
	return encoded, p.isRetired
}

func (p *pipeline) deliver(results []*v1.PipelinedResult) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasAnswered = true
	for _, result := range results {
		if write := p.waiting[result.Tag]; write != nil {
			delete(p.waiting, result.Tag)
			write.result = result
			write.done.notify()
		}
	}
}

// finish ends the writes without a result. A controller ends the call only after it has answered all
// that it accepted, so their outcome is unknown only if something else has ended it.
func (p *pipeline) finish(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	failure := p.client.parseError(v1.PipelineService_Write_FullMethodName, err)
	isRefused := !failure.mayBeExecuted && (failure.Reason != 0 || !p.hasAnswered)
	if isRefused || (!p.hasAnswered && (err != io.EOF || len(p.waiting) > 0)) {
		p.batcher.writes.noteRefusal()
	}
	for _, write := range p.waiting {
		if write.isSent && err != io.EOF && !isRefused {
			write.end = status.Error(codes.Unavailable, "the pipeline has ended: "+failure.Message)
		}
		write.done.notify()
	}
	p.isRetired, p.queue, p.waiting = true, nil, nil
}
