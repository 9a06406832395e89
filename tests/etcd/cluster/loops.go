package cluster

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
)

// Loops is the number of etcd loops of a controller whose Options do not set one. It is several even on a small
// machine, because most users run several. With 0, the controller chooses.
var Loops = 3

// hasLoops caches, for each directory of programs, whether its kvorumd has the setting. Release 0.7.0 lacks it.
var hasLoops sync.Map

func (c *Cluster) loopFlags() []string {
	loops := cmp.Or(c.Loops, Loops)
	if c.Etcd || loops == 0 {
		return nil
	}
	has, isKnown := hasLoops.Load(Programs)
	if !isKnown {
		has = strings.Contains(c.run(Command(filepath.Join(Programs, "kvorumd"), "run", "--help")), "--etcd-loops")
		hasLoops.Store(Programs, has)
	}
	if isSupported, _ := has.(bool); !isSupported {
		return nil
	}
	return []string{fmt.Sprint("--etcd-loops=", loops)}
}
