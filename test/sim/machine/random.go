package machine

import (
	"math/rand/v2"
	"time"
)

// Rand is a stream of random numbers.
type Rand struct{ *rand.Rand }

// NewRand returns the stream that a seed and a name stand for.
func NewRand(seed uint64, name string) *Rand {
	return &Rand{rand.New(rand.NewPCG(seed, hash(seed, name)))}
}

// Rand returns a new stream. With one for each purpose and node, a fault that is left out changes little else.
func (w *World) Rand(name string) *Rand { return NewRand(w.Seed, name) }

// Chance returns true with the probability p.
func (r *Rand) Chance(p float64) bool { return r.Float64() < p }

// Between returns a duration from low to high, to the nanosecond.
func (r *Rand) Between(low, high time.Duration) time.Duration {
	return low + time.Duration(r.Int64N(int64(high-low)+1))
}

// Pick returns one of the choices.
func Pick[T any](r *Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// hash is FNV-1a from a given state, with the final mix of SplitMix64.
func hash(h uint64, texts ...string) uint64 {
	const prime = 0x100000001b3
	for _, text := range texts {
		for i := range len(text) {
			h = (h ^ uint64(text[i])) * prime
		}
		h = (h ^ 0xff) * prime
	}
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}
