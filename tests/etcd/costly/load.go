// Package costly searches for the legal requests that cost a cluster most. It treats the controllers as a black box.
package costly

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// Load describes a tenant's data and the calls that it then makes, as named choices. A missing choice has its
// first option, or is zero. Names begin with "state." for the data, and with "a." and "b." for two kinds of calls.
type Load map[string]string

const statePrefix = "state."

// Methods names the load's methods.
func (l Load) Methods() string { return strings.TrimSuffix(l["a.method"]+"+"+l["b.method"], "+") }

// Brief returns the load without the choices that have their defaults.
func (l Load) Brief() Load {
	brief := maps.Clone(l)
	maps.DeleteFunc(brief, func(_, value string) bool { return value == "" })
	return brief
}

// part returns either the choices of the state or those of the calls.
func (l Load) part(state bool) Load {
	part := maps.Clone(l)
	maps.DeleteFunc(part, func(name, _ string) bool { return strings.HasPrefix(name, statePrefix) != state })
	return part
}

// mutate multiplies a few numbers, and drops a few choices so that they are made again.
func (l Load) mutate(random *rand.Rand) Load {
	mutant, names := maps.Clone(l), slices.Sorted(maps.Keys(l))
	for range 1 + random.IntN(1+len(names)/5) {
		name := names[random.IntN(len(names))]
		if number, err := strconv.Atoi(mutant[name]); err == nil && random.IntN(3) > 0 {
			mutant[name] = strconv.Itoa(number * []int{1, 8, 16, 64}[random.IntN(4)] / 4)
		} else {
			delete(mutant, name)
		}
	}
	return mutant
}

// chooser makes a load's choices when they are first needed. So the code that builds states and requests also
// defines the space of the search, and a load holds only the choices that matter to it.
type chooser struct {
	given, made Load
	random      *rand.Rand // if it is nil, choices that are not given have their defaults
	scale       float64    // multiplies the limits of amounts
	prefix      string
}

func (c chooser) in(prefix string) chooser {
	c.prefix += prefix + "."
	return c
}

func (c chooser) choose(name string, draw func() string, normalize func(string) string) string {
	name = c.prefix + name
	value, found := c.made[name]
	if !found {
		if value, found = c.given[name]; !found && c.random != nil {
			value = draw()
		}
		value = normalize(value)
		c.made[name] = value
	}
	return value
}

// option returns one of the options. Repeat an option to make it more likely. The default is "".
func (c chooser) option(name string, options ...string) string {
	return c.choose(name, func() string { return options[c.random.IntN(len(options))] }, func(value string) string { return value })
}

// flag returns true for one of n loads.
func (c chooser) flag(name string, n int) bool {
	return c.option(name, append(make([]string, n-1), "yes")...) != ""
}

// number returns 0 to limit. It prefers both ends, and otherwise makes all magnitudes equally likely.
func (c chooser) number(name string, limit int) int {
	number, _ := strconv.Atoi(c.choose(name, func() string {
		exponent := c.random.Float64()*1.6 - 0.3
		return strconv.Itoa(int(math.Pow(float64(limit+1), exponent)))
	}, func(value string) string {
		if number, _ := strconv.Atoi(value); min(number, limit) > 0 {
			return strconv.Itoa(min(number, limit))
		}
		return ""
	}))
	return number
}

func (c chooser) scaled(limit int) int { return max(1, int(float64(limit)*c.scale)) }

// amount is like number, with a limit that follows the scale.
func (c chooser) amount(name string, limit int) int { return c.number(name, c.scaled(limit)) }
