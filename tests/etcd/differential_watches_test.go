package etcd_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// The differential test's watches. Events are collected for each watch, and compared after a write of markerKey.

var markerKey = []byte("\xff\xff\xffmarker")

// watchEnd is one side of a watchStream.
type watchEnd struct {
	stream   grpc.ClientStream // nil for JSON
	answers  <-chan answer
	control  []answer // creations and cancellations that were not compared yet
	events   map[int64][]*mvccpb.Event
	complete map[int64]int64 // for each active watch, the last revision that it has delivered in full
	progress int64
}

type watchStream struct {
	route
	ends    [2]*watchEnd
	watches map[int64]*pb.WatchCreateRequest
	cancel  context.CancelFunc
}

func createRequest(r *pb.WatchCreateRequest) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}
}

func cancelRequest(id int64) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}}
}

var progressRequest = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}

// accept files a response, and checks the rules that the comparison of events would not notice.
func (e *watchEnd) accept(s *watchStream, response *pb.WatchResponse) error {
	id := response.WatchId
	complete, isActive := e.complete[id]
	switch {
	case response.Created || response.Canceled:
		e.control = append(e.control, answer{message: response})
		if e.complete[id] = 0; response.Canceled {
			delete(e.complete, id)
		}
	case id == -1:
		e.progress = response.Header.GetRevision()
	case !isActive:
		return fmt.Errorf("a response for an inactive watch")
	case len(response.Events) == 0:
		if watch := s.watches[id]; watch != nil && !watch.ProgressNotify {
			return fmt.Errorf("progress that was not requested")
		}
		e.complete[id] = response.Header.GetRevision()
	default:
		last := response.Events[len(response.Events)-1].Kv.GetModRevision()
		if response.Events[0].Kv.GetModRevision() <= complete || response.Header.GetRevision() < last {
			return fmt.Errorf("events outside the revisions after %d and up to the header's", complete)
		}
		if e.events[id] = append(e.events[id], response.Events...); !response.Fragment {
			e.complete[id] = last
		}
	}
	return nil
}

// receive files responses until done returns true. If there is a reminder, it is sent repeatedly, because etcd drops early progress requests.
func (d *differential) receive(s *watchStream, e *watchEnd, reminder *pb.WatchRequest, done func() bool) {
	timeout, remind := time.After(cluster.Timeout), time.After(0)
	for !done() {
		select {
		case a := <-e.answers:
			if a.message == nil {
				d.t.Fatalf("call %d: a watch stream over %s ended (reference: %v): %s", d.calls, s.over, e == s.ends[0], a.err)
			} else if err := e.accept(s, a.message.(*pb.WatchResponse)); err != nil {
				d.t.Fatalf("call %d: %v (reference: %v): %v", d.calls, err, e == s.ends[0], a)
			}
		case <-remind:
			if reminder != nil {
				e.stream.SendMsg(reminder)
				remind = time.After(20 * time.Millisecond)
			}
		case <-timeout:
			d.t.Fatalf("call %d: a response is missing (reference: %v) over %s for the watches %v", d.calls, e == s.ends[0], s.over, s.watches)
		}
	}
}

func (s *watchStream) send(request *pb.WatchRequest) {
	for _, e := range s.ends {
		if e.stream != nil {
			e.stream.SendMsg(request)
		}
	}
}

// compareControl compares the next creation or cancellation, and returns the reference's.
func (d *differential) compareControl(s *watchStream, cause *pb.WatchRequest) *pb.WatchResponse {
	var answers [2][]answer
	for i, e := range s.ends {
		d.receive(s, e, nil, func() bool { return len(e.control) > 0 })
		answers[i], e.control = e.control[:1], e.control[1:]
	}
	d.check(s.route, watchMethod, cause, answers)
	return first[*pb.WatchResponse](answers[0])
}

// openStream starts a stream with a watch that sees markerKey. A JSON stream has only that watch, because it is half-closed.
func (d *differential) openStream() {
	d.closeStreams(3)
	ctx, cancel := context.WithCancel(d.t.Context())
	s := &watchStream{route: d.route(), watches: map[int64]*pb.WatchCreateRequest{}, cancel: cancel}
	if len(d.streams) == 0 {
		s.over = overGRPC
	} else if d.percent(30) {
		s.over = overJSON
	}
	d.catchUp(s.route)
	watch := &pb.WatchCreateRequest{
		Key: d.key(), RangeEnd: fromKey, PrevKv: d.percent(50), StartRevision: sometimes(d.generator, 50, max(d.recentRevision(), d.compacted)),
	}
	for i, side := range d.sides {
		e := &watchEnd{events: map[int64][]*mvccpb.Event{}, complete: map[int64]int64{}}
		if s.ends[i] = e; s.over == overGRPC {
			e.stream, e.answers = side.at(s.route).open(ctx, watchMethod)
		} else {
			e.answers = side.at(s.route).start(ctx, s.over, watchMethod, createRequest(watch))
		}
	}
	d.streams = append(d.streams, s)
	d.addWatch(s, watch)
}

// closeStreams keeps the oldest streams.
func (d *differential) closeStreams(keep int) {
	if len(d.streams) > keep {
		d.compareEvents()
		for _, s := range d.streams[keep:] {
			s.cancel()
		}
		d.streams = d.streams[:keep]
	}
}

func (d *differential) addWatch(s *watchStream, watch *pb.WatchCreateRequest) {
	d.catchUp(s.route)
	request := createRequest(watch)
	s.send(request)
	created := d.compareControl(s, request)
	if created.Canceled {
		return
	}
	s.watches[created.WatchId] = watch
	if watch.StartRevision > 0 && watch.StartRevision < d.compacted {
		d.compareControl(s, request)
		d.cancelWatch(s, created.WatchId)
	}
}

func (d *differential) cancelWatch(s *watchStream, id int64) {
	s.send(cancelRequest(id))
	d.compareControl(s, cancelRequest(id))
	delete(s.watches, id)
}

func (d *differential) createWatch() {
	s := pick(d.generator, d.streams...)
	if s.over != overGRPC || len(s.watches) > 12 {
		return
	}
	if d.percent(10) {
		s.send(pick(d.generator, &pb.WatchRequest{}, cancelRequest(1<<40))) // these get no response
	}
	d.addWatch(s, d.watchRequest())
}

func (d *differential) cancelWatches() {
	d.compareEvents()
	for _, s := range d.streams {
		for _, id := range slices.Sorted(maps.Keys(s.watches)) {
			if id != 0 && d.percent(40) {
				d.cancelWatch(s, id)
			}
		}
	}
}

// compareEvents writes the marker, and compares the events that each watch has received up to it.
// On gRPC, only the answer to a progress request shows that they are complete, so this also tests that promise.
func (d *differential) compareEvents() {
	target := d.revision + 1
	for _, s := range d.streams {
		for _, watch := range s.watches {
			target = max(target, watch.StartRevision) // a watch in the future holds back progress
		}
	}
	for d.revision < target {
		d.compare(route{d.IntN(3), overGRPC}, putMethod, &pb.PutRequest{Key: markerKey})
	}
	for _, s := range d.streams {
		for _, e := range s.ends {
			if e.stream != nil {
				d.receive(s, e, progressRequest, func() bool { return e.progress >= d.revision })
			} else {
				d.receive(s, e, nil, func() bool { return e.complete[0] >= d.revision })
			}
		}
		if len(s.ends[0].control)+len(s.ends[1].control) > 0 {
			d.reportDifference("unexpected responses on a watch stream", s.ends[0].control, s.ends[1].control)
		}
		for id, watch := range s.watches {
			d.compareWatch(watch, maskCompactedEvents(s.ends[0].events[id], d.compacted), maskCompactedEvents(s.ends[1].events[id], d.compacted))
		}
		for _, e := range s.ends {
			e.control = nil
			clear(e.events)
		}
	}
}

func (d *differential) compareWatch(watch *pb.WatchCreateRequest, reference, subject []*mvccpb.Event) {
	d.events += len(reference)
	for len(reference) > 0 && len(subject) > 0 && proto.Equal(reference[0], subject[0]) {
		reference, subject = reference[1:], subject[1:]
	}
	if len(reference)+len(subject) > 0 {
		d.reportDifference(fmt.Sprintf("the first different events of the watch {%v}", watch),
			brief(reference[:min(2, len(reference))]), brief(subject[:min(2, len(subject))]))
	}
}
