package kvorum

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	maxEndpoints = 64
	// The time between searches for voters, normally and while followers refuse calls.
	searchInterval, urgentSearchInterval = 10 * time.Second, time.Second
	searchCallTimeout                    = time.Second
)

var endpointPattern = regexp.MustCompile(`^(\[[\w:.%]+\]|[\w.-]+)(?::([0-9]{1,5}))?$`)

func parseEndpoints(text string) ([]string, error) {
	var addresses []string
	for item := range strings.SplitSeq(text, ",") {
		// An env file leaves quotes and line ends in a variable.
		if item = strings.Trim(item, " \t\r\n\"'"); item == "" {
			continue
		}
		match, port := endpointPattern.FindStringSubmatch(item), 0
		if match != nil {
			port, _ = strconv.Atoi(cmp.Or(match[2], "7400"))
		}
		if port < 1 || port > math.MaxUint16 {
			return nil, invalidArgument("the endpoint '%s' is not host:port with a port of 1 to 65535", item)
		}
		if address := fmt.Sprint(match[1], ":", port); !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
		if len(addresses) > maxEndpoints {
			break
		}
	}
	if len(addresses) == 0 || len(addresses) > maxEndpoints {
		return nil, invalidArgument("name 1 to %d endpoints as host:port,host:port", maxEndpoints)
	}
	return addresses, nil
}

type clusterIdentity struct {
	id         string
	generation uint64
}

// endpoints chooses the address to call. An advertised address is used only after it has answered
// for the same cluster, so one that is unreachable from here delays no call.
type endpoints struct {
	configured []string
	pool       *connections
	identity   clusterIdentity // belongs to the running search

	mu          sync.Mutex
	candidates  []string // the configured addresses, and then the learned ones; never changed in place
	current     string
	lastSearch  time.Time
	isSearching bool
}

func newEndpoints(configured []string, pool *connections) *endpoints {
	return &endpoints{configured: configured, pool: pool, candidates: configured, current: configured[0]}
}

func (e *endpoints) all() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.candidates
}

func (e *endpoints) preferred() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.current
}

// avoid moves on from address, to hint if that is a candidate.
func (e *endpoints) avoid(address, hint string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if hint != address && slices.Contains(e.candidates, hint) {
		e.current = hint
	} else if e.current == address {
		e.current = e.candidates[(slices.Index(e.candidates, address)+1)%len(e.candidates)]
	}
}

// searchIfDue learns the voters' addresses in the background.
func (e *endpoints) searchIfDue(interval time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isSearching || time.Since(e.lastSearch) < interval {
		return
	}
	e.isSearching = true
	go func() {
		found := e.search()
		e.mu.Lock()
		defer e.mu.Unlock()
		e.pool.retain(found)
		e.candidates, e.lastSearch, e.isSearching = found, time.Now(), false
		if !slices.Contains(found, e.current) {
			e.current = found[0]
		}
	}()
}

// search returns the new candidates. Only a configured address can introduce another cluster.
func (e *endpoints) search() []string {
	for _, address := range e.all() {
		voters, identity, ok := e.describe(address)
		if ok && (identity == e.identity || slices.Contains(e.configured, address)) {
			e.identity = identity
			return slices.Concat(e.configured, e.verify(voters))
		}
	}
	return e.all()
}

func (e *endpoints) verify(voters []string) (verified []string) {
	if len(voters) <= len(e.configured) {
		return nil
	}
	seen := append([]string{""}, e.configured...)
	for i := 0; i < len(voters) && len(verified) < maxEndpoints; i++ {
		if slices.Contains(seen, voters[i]) {
			continue
		}
		seen = append(seen, voters[i])
		if more, identity, ok := e.describe(voters[i]); ok && identity == e.identity {
			verified = append(verified, voters[i])
			voters = append(voters, more...) // a follower may know only the leader's address
		}
	}
	return verified
}

func (e *endpoints) describe(address string) (voters []string, identity clusterIdentity, ok bool) {
	conn, err := e.pool.get(address)
	if err != nil {
		return nil, identity, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), searchCallTimeout)
	defer cancel()
	cluster, err := v1.NewQuorumServiceClient(conn).DescribeCluster(ctx, &v1.DescribeClusterRequest{})
	for _, node := range cluster.GetControllers() {
		if node.Voter {
			voters = append(voters, node.ClientEndpoint)
		}
	}
	header := cluster.GetHeader()
	return voters, clusterIdentity{header.GetClusterId(), header.GetCommitted().GetGeneration()}, err == nil
}
