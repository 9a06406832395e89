package etcd_test

import (
	"math/bits"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// seededOutputs returns the first outputs of the generator in server/base/random.cc.
func seededOutputs(seed uint64, count int) []uint64 {
	var s [4]uint64
	for i := range s {
		seed += 0x9e3779b97f4a7c15
		z := (seed ^ seed>>30) * 0xbf58476d1ce4e5b9
		z = (z ^ z>>27) * 0x94d049bb133111eb
		s[i] = z ^ z>>31
	}
	outputs := make([]uint64, count)
	for i := range outputs {
		outputs[i] = bits.RotateLeft64(s[1]*5, 7) * 9
		s = [4]uint64{s[0] ^ s[1] ^ s[3], s[0] ^ s[1] ^ s[2], s[0] ^ s[2] ^ s[1]<<17, bits.RotateLeft64(s[1]^s[3], 45)}
	}
	return outputs
}

func TestTheLoggedSeedDoesNotRevealTheSecretOfTokens(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	addTenant(c, "alice")
	secret := storedSecrets(t, c.Members[0], "alice")[0]
	seed := ok(strconv.ParseUint(regexp.MustCompile(` seed=(\d+)`).FindStringSubmatch(c.Members[0].Log())[1], 10, 64))(t)
	for _, fork := range append(seededOutputs(seed, 8), seed) {
		var predicted []byte
		for _, output := range seededOutputs(fork, 1000) {
			predicted = append(predicted, byte(output))
		}
		requireEqual(t, "the seed predicts the secret", strings.Contains(string(predicted), secret), false)
	}
}
