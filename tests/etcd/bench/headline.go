package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var headline = &set{name: "headline", pairs: 11, slice: 240 * time.Millisecond, ratios: map[string]float64{}}

// just is the preparation of a row that needs no state of its own.
func just(call work) func(*caller) work { return func(*caller) work { return call } }

// headlineStage has the puts and gets of etcd's client.
func headlineStage(tls bool) stage {
	s, infix := stage{set: headline, tls: tls, prepare: func(c *caller) { c.fill(keyCount, 256) }}, ""
	if tls {
		infix = "tls-"
	}
	add := func(verb string, call work) {
		for _, callers := range []int{1, 16, 64, 256} {
			s.rates = append(s.rates, rate{fmt.Sprint(verb, "-", infix, callers), callers, false, just(call)})
		}
	}
	add("put", func(c *caller) { cluster.Must(c, c.put(c.index)) })
	add("get", func(c *caller) {
		if len(must(c.client.Get(c.ctx, keyOf(rand.IntN(keyCount))))(c).Kvs) != 1 {
			c.Fatalf("a key is missing")
		}
	})
	return s
}
