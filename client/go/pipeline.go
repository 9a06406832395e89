package kvorum

import (
	"context"
	"io"
	"runtime"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	pipelineIdleTime = time.Second
	fullMessageBytes = 1 << 20
)

// pipelined returns nil if a pipeline cannot carry the call.
func pipelined(c *call) *v1.PipelinedWrite {
	switch request := c.request.(type) {
	case *v1.PutEntryRequest:
		if _, ok := c.response.(*v1.PutEntryResponse); ok && c.method == v1.EntryService_Put_FullMethodName {
			return &v1.PipelinedWrite{Request: &v1.PipelinedWrite_PutEntry{PutEntry: request}}
		}
	case *v1.DeleteEntryRequest:
		if _, ok := c.response.(*v1.DeleteEntryResponse); ok && c.method == v1.EntryService_Delete_FullMethodName {
			return &v1.PipelinedWrite{Request: &v1.PipelinedWrite_DeleteEntry{DeleteEntry: request}}
		}
	case *v1.CommitRequest:
		if _, ok := c.response.(*v1.CommitResponse); ok && c.method == v1.MetadataService_Commit_FullMethodName {
			return &v1.PipelinedWrite{Request: &v1.PipelinedWrite_Commit{Commit: request}}
		}
	}
	return nil
}

// pendingWrite is one attempt of a write. The pipeline's mutex guards it until done is closed.
type pendingWrite struct {
	tag     uint64
	encoded []byte // a WriteRequest with only this write, so that these can be concatenated
	isSent  bool
	done    chan struct{}
	result  *v1.PipelinedResult
	end     error // the status of a pipeline that may have executed the write without a result
}

// write sends one attempt of a write on the connection's pipeline.
func (b *batcher) write(c *call) *Error {
	c.updateAge()
	write := pipelined(c)
	write.Tag = b.lastTag.Add(1)
	write.TimeoutMs = uint32(max(min(time.Until(c.scope.deadline), defaultAttemptTimeout).Milliseconds(), 1))
	encoded, err := proto.Marshal(&v1.WriteRequest{Writes: []*v1.PipelinedWrite{write}})
	if err != nil {
		return invalidArgument("%v", err)
	}
	pending := &pendingWrite{tag: write.Tag, encoded: encoded, done: make(chan struct{})}
	p := b.enqueue(c.client, pending)
	if !c.scope.await(pending.done) {
		end := c.scope.err()
		wasSent := p.abandon(pending, end == nil)
		if end != context.Canceled {
			p.retire() // the leader may hang
		}
		return unanswered(&c.scope, wasSent)
	}
	if pending.end != nil {
		return c.client.parseError(c.method, pending.end)
	}
	return c.takeResult(pending.result)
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
func (p *pipeline) abandon(write *pendingWrite, hasTimedOut bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, write.tag)
	if hasTimedOut && !p.hasAnswered {
		p.batcher.writes.noteRefusal() // a proxy may hold back the messages of a stream
	}
	return write.isSent
}

// retire lets the accepted writes finish, and then ends the call even if the leader hangs.
func (p *pipeline) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isRetired {
		p.isRetired = true
		p.work.notify()
		time.AfterFunc(defaultAttemptTimeout, p.cancel)
	}
}

func (p *pipeline) run(ctx context.Context) {
	defer p.cancel()
	stream, err := v1.NewPipelineServiceClient(p.batcher.conn).Write(ctx)
	if err == nil {
		go p.send(ctx, stream)
	}
	for err == nil {
		var response *v1.WriteResponse
		if response, err = stream.Recv(); err == nil {
			p.deliver(response.Results)
		}
	}
	p.finish(err)
}

func (p *pipeline) send(ctx context.Context, stream v1.PipelineService_WriteClient) {
	idle := time.NewTimer(pipelineIdleTime)
	defer idle.Stop()
	for {
		runtime.Gosched() // lets the callers that are ready to run join this message
		encoded, isRetired := p.takeMessage()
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

func (p *pipeline) takeMessage() (encoded []byte, isRetired bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var taken, count, size int
	for ; taken < len(p.queue) && count < maxBatchCalls && size < fullMessageBytes; taken++ {
		if write := p.queue[taken]; p.waiting[write.tag] != nil {
			write.isSent, count, size = true, count+1, size+len(write.encoded)
		}
	}
	encoded = make([]byte, 0, size)
	for _, write := range p.queue[:taken] {
		if write.isSent {
			encoded = append(encoded, write.encoded...)
		}
	}
	p.queue = p.queue[taken:]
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
			close(write.done)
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
		close(write.done)
	}
	p.isRetired, p.queue, p.waiting = true, nil, nil
}
