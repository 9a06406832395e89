package kvorum

import (
	"context"
	"strings"
	"sync/atomic"
	"time"
	"uuid"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	heartbeatInterval = 2 * time.Second
	// fastInterval separates the calls after a failure, during a shutdown, and at first while fenced.
	fastInterval      = 100 * time.Millisecond
	batchingPause     = 20 * time.Millisecond // reports within this time share one call
	maxLogEnds        = 10_000                // in one heartbeat
	maxRejectionBytes = 1024
)

// brokerSession registers a broker, sends its heartbeats and acknowledgements, and shuts it down.
type brokerSession struct {
	client       *Client
	registration *v1.RegisterBrokerRequest
	logEnds      func() []*v1.PartitionLogEnd
	registered   wakeup
	changed      wakeup

	epoch     atomic.Int64 // -1 while the broker is not registered
	applied   atomic.Pointer[Position]
	rejection atomic.Pointer[v1.AcknowledgeMetadataRequest_Rejected]

	// The rest belongs to the goroutine of run.
	header            *v1.ResponseHeader // of the last response
	isFenced, hasLeft bool
	interval          time.Duration
	nextHeartbeat     time.Time
	toldOffset        int64
	hasToldRejection  bool
	untoldLogEnds     []*v1.PartitionLogEnd // nil unless the controller wants them
	hold              *heldCall
}

// heldCall is an open HoldSession call.
type heldCall struct {
	conn *connection
	life context.Context
	end  context.CancelFunc
}

func newBrokerSession(client *Client, registration *v1.RegisterBrokerRequest, logEnds func() []*v1.PartitionLogEnd) *brokerSession {
	s := &brokerSession{client: client, registration: registration, logEnds: logEnds,
		registered: make(wakeup, 1), changed: make(wakeup, 1)}
	s.applied.Store(&Position{})
	s.forgetRegistration()
	return s
}

func (s *brokerSession) setApplied(position Position) {
	s.applied.Store(&position)
	s.changed.notify()
}

func (s *brokerSession) setRejected(failure *ApplyError) {
	message := failure.Err.Error()
	s.rejection.Store(&v1.AcknowledgeMetadataRequest_Rejected{Offset: max(failure.Offset, 0),
		Message: strings.ToValidUTF8(message[:min(len(message), maxRejectionBytes)], "")})
	s.changed.notify()
}

// run keeps the session until stop ends, and then asks for a shutdown until that is granted or life
// ends. It returns an error only if the cluster refuses the broker, or the client is closed.
func (s *brokerSession) run(life, stop context.Context) error {
	outage := newOutageLog(s.client.config.Logger, "keep the broker's session", "broker", s.registration.BrokerId)
	for failures := 0; life.Err() == nil && !s.hasLeft; {
		var err error
		isRegistered := s.epoch.Load() >= 0
		if isRegistered {
			err = s.report(life, stop)
		} else if stop.Err() != nil {
			break
		} else {
			err = s.register(stop)
		}
		switch class := classify(err); {
		case class == noFailure:
			failures = 0
			s.keepHold(life)
		case class == outdated:
			s.forgetRegistration()
		// After a recovery, the applied offset is invalid until the stream has started again.
		case class == permanent && !(isRegistered && hasReason(err, v1.ErrorReason_INVALID_REQUEST)):
			return err
		default:
			failures++
			sleep(life, fastInterval+retryPause(failures, 500*time.Millisecond))
		}
		outage.note(err)
	}
	return nil
}

// forgetRegistration chooses the incarnation id for all attempts of the next registration, so that a
// retry finds a registration whose response was lost.
func (s *brokerSession) forgetRegistration() {
	incarnation := uuid.New()
	s.registration.IncarnationId = incarnation[:]
	s.epoch.Store(-1)
}

func (s *brokerSession) register(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, defaultAttemptTimeout)
	defer cancel()
	response, err := v1.NewBrokerServiceClient(s.client).RegisterBroker(ctx, s.registration)
	if err != nil {
		return err
	}
	s.registration.PreviousBrokerEpoch = -1
	s.header, s.isFenced, s.interval, s.nextHeartbeat = response.Header, true, fastInterval, time.Time{}
	s.toldOffset, s.hasToldRejection, s.untoldLogEnds = -1, false, nil
	if s.hold != nil {
		s.hold.end()
	}
	s.epoch.Store(response.BrokerEpoch)
	s.registered.notify()
	return nil
}

// appliedOffset returns 0 for a position from before a restore, because that must not unfence the broker.
func (s *brokerSession) appliedOffset() int64 {
	if applied := s.applied.Load(); applied.Generation == s.header.GetCommitted().GetGeneration() {
		return applied.Offset
	}
	return 0
}

// report waits until a heartbeat or an acknowledgement is due, and sends it.
func (s *brokerSession) report(life, stop context.Context) error {
	for stopped := stop.Done(); life.Err() == nil; {
		isLeaving, hasProgress := stop.Err() != nil, s.appliedOffset() != s.toldOffset
		wait := time.Until(s.nextHeartbeat)
		if isLeaving {
			stopped, wait = nil, wait-s.interval+fastInterval
		}
		switch {
		case s.rejection.Load() != nil && !s.hasToldRejection:
			return s.acknowledge(life)
		case wait <= 0 || (hasProgress && s.isFenced): // only a heartbeat unfences the broker
			return s.heartbeat(life, isLeaving)
		case hasProgress:
			return s.acknowledge(life)
		}
		select {
		case <-s.changed:
		case <-stopped:
		case <-life.Done():
		case <-time.After(wait):
		}
	}
	return nil
}

func (s *brokerSession) noteHeader(header *v1.ResponseHeader) (isSameLeader bool) {
	isSameLeader = header.GetLeaderEpoch() == s.header.GetLeaderEpoch()
	s.header = header
	s.hasToldRejection = s.hasToldRejection && isSameLeader // a leader keeps rejections only in memory
	return isSameLeader
}

func (s *brokerSession) acknowledge(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, defaultAttemptTimeout)
	defer cancel()
	request := &v1.AcknowledgeMetadataRequest{BrokerId: s.registration.BrokerId, BrokerEpoch: s.epoch.Load(),
		Rejected: s.rejection.Load(), AppliedOffset: s.appliedOffset()}
	response, err := v1.NewBrokerServiceClient(s.client).AcknowledgeMetadata(ctx, request)
	if err != nil {
		return err
	}
	s.noteHeader(response.Header)
	s.toldOffset, s.hasToldRejection = request.AppliedOffset, request.Rejected != nil
	sleep(ctx, batchingPause)
	return nil
}

func (s *brokerSession) heartbeat(ctx context.Context, isLeaving bool) error {
	ctx, cancel := context.WithTimeout(ctx, defaultAttemptTimeout)
	defer cancel()
	sent, untold := time.Now(), s.untoldLogEnds
	request := &v1.HeartbeatRequest{BrokerId: s.registration.BrokerId, BrokerEpoch: s.epoch.Load(),
		AppliedOffset: s.appliedOffset(), WantShutdown: isLeaving,
		LogEnds: untold[:min(len(untold), maxLogEnds)], LogEndsAreTold: untold != nil && len(untold) <= maxLogEnds}
	response, err := v1.NewBrokerServiceClient(s.client).Heartbeat(ctx, request)
	if err != nil {
		return err
	}
	isSameLeader := s.noteHeader(response.Header)
	s.toldOffset, s.isFenced, s.hasLeft = request.AppliedOffset, response.IsFenced, isLeaving && response.ShouldShutdown
	switch {
	case !response.WantsLogEnds || s.logEnds == nil:
		s.untoldLogEnds = nil
	case len(untold) > maxLogEnds && isSameLeader:
		s.untoldLogEnds = untold[maxLogEnds:]
	default:
		s.untoldLogEnds = append([]*v1.PartitionLogEnd{}, s.logEnds()...)
	}
	switch {
	case s.untoldLogEnds != nil:
		s.interval = fastInterval
	case s.isFenced:
		s.interval = min(s.interval*3/2, heartbeatInterval)
	default:
		s.interval = heartbeatInterval
	}
	s.nextHeartbeat = sent.Add(s.interval)
	sleep(ctx, batchingPause)
	return nil
}

// keepHold keeps a call open to the controller that answered last, which then notices when this
// process has ended. It ignores errors, because heartbeats report the state of the session.
func (s *brokerSession) keepHold(life context.Context) {
	conn, isReady := s.client.endpoints.pool.ready(s.client.endpoints.preferred())
	if !isReady || s.hasLeft || (s.hold != nil && s.hold.conn == conn && s.hold.life.Err() == nil) {
		return
	}
	if s.hold != nil {
		// The new call must arrive first, or the controller would take the cancellation for a crash.
		time.AfterFunc(defaultAttemptTimeout, s.hold.end)
	}
	ctx, end := context.WithCancel(life)
	s.hold = &heldCall{conn, ctx, end}
	request := &v1.HoldSessionRequest{ClusterId: s.client.config.ClusterID, BrokerId: s.registration.BrokerId,
		BrokerEpoch: s.epoch.Load(), EarlyFencing: true}
	go func() {
		defer end()
		_, _ = v1.NewBrokerServiceClient(conn).HoldSession(ctx, request)
	}()
}
