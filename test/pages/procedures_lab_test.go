//go:build lab

package pages

import (
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// stepsOf returns the steps of a task, without the blocks that contain one of the texts.
func (r *reader) stepsOf(k task, without ...string) []step {
	steps, err := r.steps(k.page, func(heading string) bool { return heading == k.heading })
	require.NoError(r.t, err)
	require.NotEmpty(r.t, steps, k)
	for _, text := range without {
		steps = slices.DeleteFunc(steps, func(s step) bool { return strings.Contains(s.script, text) })
	}
	return steps
}

// perform types the given steps of a task, or all of them, and returns their output.
func (r *reader) perform(k task, steps ...step) string {
	r.t.Helper()
	if steps == nil {
		steps = r.stepsOf(k)
	}
	said, err := r.doAll(k.page, steps)
	require.NoError(r.t, err)
	return said
}

// rename replaces texts of the pages until the test or its part ends, or undo is called. It overrides earlier replacements.
func (r *reader) rename(pairs ...string) (undo func()) {
	pair, here := r.pair, r.here
	r.pair = slices.Concat(pairs, pair)
	r.here = strings.NewReplacer(r.pair...)
	undo = func() { r.pair, r.here = pair, here }
	r.t.Cleanup(undo)
	return undo
}

func (r *reader) resetCount() int {
	all, err := r.Fencings()
	require.NoError(r.t, err)
	return len(all)
}

// inUse is a reader whose cluster has clients.
type inUse struct {
	*reader
	c *clients
}

// keepsRows types steps that may neither lose a row nor reset a node, and returns the write gap.
func (c *clients) keepsRows(k task, steps []step) time.Duration {
	require.NotEmpty(c.r.t, steps, k)
	before := c.r.resetCount()
	gap := c.losesNoMore(k.heading, func() { c.r.perform(k, steps...) })
	assert.Equal(c.r.t, before, c.r.resetCount(), "resets during %v", k)
	return gap
}
