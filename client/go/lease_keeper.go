package kvorum

import (
	"context"
	"errors"
	"time"
	"uuid"

	"google.golang.org/protobuf/types/known/durationpb"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	maxClaimPause = 100 * time.Millisecond // between calls, while a node waits for a claim
	maxRetryPause = 3 * time.Second        // after a failure; at most a third of the lease
	// The wait for an answer before another call starts, if the controller usually answers at once.
	minAnswerWait, maxAnswerWait = 500 * time.Millisecond, 3 * time.Second
)

var errStuckHandler = errors.New("a handler has not returned within one lease after the end of its context")

// leaseKeeper registers a node and renews its lease. Its fields belong to the goroutine of Node.Serve.
type leaseKeeper struct {
	*Node
	life    context.Context
	fail    context.CancelCauseFunc
	answers chan *renewal
	outage  *outageLog

	incarnation  uuid.UUID                  // of the next registration
	registration *v1.RegisterBrokerResponse // nil while the node is not registered
	endStream    context.CancelFunc

	sentCount, appliedNumber int
	waits                    int       // the calls since the node was last idle
	failures                 int       // since the last answer
	isUnanswered             bool      // the newest call
	waitingSince             time.Time // the first call since the last answer, or zero
	lastWait                 time.Duration
	next                     *time.Timer
	leaseStart               time.Time

	isStopping, hasLeft bool
	releaseAt           time.Time // when a stopping node no longer waits for its successors
}

// keepLease returns nil once ctx has ended, and the claims are released or have expired.
func keepLease(ctx context.Context, node *Node) error {
	k := &leaseKeeper{Node: node, answers: make(chan *renewal), incarnation: uuid.New(), next: time.NewTimer(0),
		outage: newOutageLog(node.client.config.Logger, "renew the lease")}
	k.life, k.fail = context.WithCancelCause(node.client.life)
	defer k.fail(nil)
	go k.watchExpiry()
	for stop := ctx.Done(); !k.isOver(); {
		changed := k.table.changed
		if k.isUnanswered {
			changed = nil
		}
		select {
		case <-k.life.Done():
			return context.Cause(k.life)
		case <-stop:
			stop, k.isStopping, k.releaseAt = nil, true, time.Now().Add(k.config.StopTimeout)
			k.isActive.Store(false)
			k.table.changed.notify()
		case answer := <-k.answers:
			k.receive(answer)
		case <-changed:
			k.step(ctx)
		case <-k.next.C:
			k.step(ctx)
		}
	}
	return nil
}

func (k *leaseKeeper) isOver() bool {
	return k.isStopping && (k.hasLeft || k.registration == nil || age(k.leaseStart) >= k.config.Lease)
}

// watchExpiry runs on its own goroutine, so that shards end on time while a registration blocks.
func (k *leaseKeeper) watchExpiry() {
	for pause := expiryCheckInterval; sleep(k.life, pause); {
		if pause = k.table.expireIfDue(); pause <= 0 || pause > expiryCheckInterval {
			pause = expiryCheckInterval
		}
	}
}

func (k *leaseKeeper) step(ctx context.Context) {
	if k.isUnanswered {
		// The leader may be frozen or only slow, so its call stays open while the next asks another controller.
		k.client.endpoints.avoid(k.client.endpoints.preferred(), "")
		k.isUnanswered = false
	}
	switch r := k.table.report(); {
	case r == nil:
		k.note(errStuckHandler)
		k.callSoon()
	case k.registration == nil:
		k.beginWaiting()
		err := k.register(ctx)
		k.note(err)
		k.callAfter(err)
	default:
		k.beginWaiting()
		k.send(r)
	}
}

func (k *leaseKeeper) note(err error) {
	if classify(err) == permanent {
		k.fail(err)
	}
	k.outage.note(err)
}

func (k *leaseKeeper) callSoon() {
	k.next.Reset(retryPause(k.waits, maxClaimPause))
	k.waits++
}

// callAfter schedules the next call after a short pause, or after a backoff if err is not nil.
func (k *leaseKeeper) callAfter(err error) {
	if err == nil {
		k.callSoon()
		return
	}
	k.next.Reset(retryPause(k.failures, min(max(k.config.Lease/3, maxClaimPause), maxRetryPause)))
	k.failures++
}

func (k *leaseKeeper) beginWaiting() {
	if k.waitingSince.IsZero() {
		k.waitingSince = time.Now()
	}
}

// patience returns how long a call can be unanswered before the node looks for another leader. A
// leader that has answered slowly is given more time, because a second call would only add to its queue.
func (k *leaseKeeper) patience() time.Duration {
	lease := k.config.Lease
	patience := max(min(max(lease/6, minAnswerWait), maxAnswerWait), min(2*k.lastWait, lease/2))
	if age(k.waitingSince) >= lease { // it is too late to save the lease
		return max(patience, lease/3)
	}
	return patience
}

// register also starts a stream that reports when the node's partitions change. A repeated attempt
// finds a registration whose response was lost.
func (k *leaseKeeper) register(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, k.client.config.Timeout)
	defer cancel()
	k.registration, err = v1.NewBrokerServiceClient(k.client).RegisterBroker(ctx, &v1.RegisterBrokerRequest{
		BrokerId: -1, PreviousBrokerEpoch: -1, IncarnationId: k.incarnation[:], Endpoints: []*v1.Endpoint{k.endpoint},
		Name: k.config.Name, Rack: k.config.Rack, Topics: k.config.Topics, EphemeralLease: durationpb.New(k.config.Lease),
		Capacity: k.config.Capacity})
	if err != nil {
		return err
	}
	if k.witness != nil {
		k.witness.announce(k.registration.GetHeader().GetClusterId(), k.registration.GetEphemeralId(),
			k.registration.BrokerEpoch, k.config.Lease)
	}
	stream, endStream := context.WithCancel(k.life)
	k.incarnation, k.leaseStart, k.endStream = uuid.New(), time.Now(), endStream
	filter := &v1.SubscribeFilter{TopicNames: k.config.Topics, HostedByNode: new(k.registration.GetEphemeralId())}
	go func() {
		err := k.client.follow(stream, k.config.Name, filter, func(*update) bool {
			k.table.changed.notify()
			return true
		})
		if stream.Err() == nil {
			k.fail(err)
		}
	}()
	return nil
}

func (k *leaseKeeper) send(r *renewal) {
	k.sentCount++
	r.number, k.isUnanswered = k.sentCount, true
	r.request.BrokerId, r.request.BrokerEpoch = k.registration.GetEphemeralId(), k.registration.BrokerEpoch
	r.request.Lease, r.request.Progress.IsStopping = durationpb.New(k.config.Lease), k.isStopping
	if !k.isStopping || time.Now().Before(k.releaseAt) {
		r.request.Topics = k.config.Topics
	}
	k.next.Reset(k.patience())
	go func() {
		ctx, cancel := context.WithTimeout(k.life, min(k.config.Lease, 30*time.Second)) // limits the open calls
		defer cancel()
		r.response, r.err = v1.NewBrokerServiceClient(k.client).ClaimPartitions(ctx, r.request)
		select {
		case k.answers <- r:
		case <-k.life.Done():
		}
	}()
}

func (k *leaseKeeper) receive(r *renewal) {
	if r.number == k.sentCount {
		k.isUnanswered = false
		if r.err != nil || r.response.IsWaiting || k.isStopping {
			k.callAfter(r.err)
		} else {
			k.waits = 0
			k.next.Reset(k.config.Lease/3 - age(r.sent))
		}
	}
	if r.number < k.appliedNumber || k.registration == nil || r.request.BrokerEpoch != k.registration.BrokerEpoch {
		return
	}
	k.note(r.err)
	if classify(r.err) == outdated {
		k.endStream()
		k.registration = nil
	}
	if r.err != nil {
		return
	}
	k.appliedNumber, k.leaseStart = r.number, r.sent
	k.lastWait = age(r.sent)
	if !k.waitingSince.IsZero() {
		k.lastWait = max(k.lastWait, age(k.waitingSince))
	}
	k.waitingSince, k.failures = time.Time{}, 0
	k.table.apply(r)
	k.isProven.Store(r.response.GetIsProven())
	k.isFailing.Store(r.response.IsFailing)
	k.isActive.Store(!r.response.IsFenced && !k.isStopping)
	if r.request.Progress.IsStopping && !r.response.IsHandingOver {
		k.releaseAt = time.Time{}
	}
	k.hasLeft = len(r.request.Topics) == 0 && len(r.response.RevokedTokens) == 0
}
