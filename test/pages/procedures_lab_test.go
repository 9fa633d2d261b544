//go:build lab

package pages

import (
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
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

// rename replaces texts of the pages until the test or its part ends, or undo is called. It overrides earlier
// replacements.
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

// taskTest is a task, and the function that types and checks it.
type taskTest struct {
	page, heading string
	do            func(task)
}

// healthyAfterEach runs each test as a part, which must leave a healthy cluster.
func (r *reader) healthyAfterEach(tests []taskTest) {
	for _, p := range tests {
		r.part(p.heading, func() {
			p.do(task{p.page, p.heading})
			require.NoError(r.t, r.await([]string{"ready", "idle"}))
			r.asked("n1", 0, "all is well", "pgsqlms status")
		})
	}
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

// losesNoMore runs a procedure that may lose no further row, and returns its write gap.
func (c *clients) losesNoMore(name string, procedure func()) time.Duration {
	before := c.lostRows(c.History())
	gap, lost := c.during(name, procedure)
	assert.Equal(c.r.t, before, lost, name)
	return gap
}

// unnoticed types a task that promises no downtime, and leaves a healthy cluster.
func (c *clients) unnoticed(k task) {
	assert.Less(c.r.t, c.keepsPrimary(k), briefGap)
	c.r.asked("n1", 0, "all is well", "pgsqlms status")
}

// keepsPrimary types the given steps of a task, or all of them, and returns the write gap.
// No node may be reset, no further row lost, and the primary not restarted.
func (c *clients) keepsPrimary(k task, steps ...step) time.Duration {
	r := c.r
	if steps == nil {
		steps = r.stepsOf(k)
	}
	const started = "select pg_postmaster_start_time()"
	before := r.sqlOn(c.write(), started)
	gap := c.keepsRows(k, steps)
	assert.Equal(r.t, before, r.sqlOn(c.write(), started), k.heading)
	return gap
}

// stepsAround returns the steps of a task before its paragraph "The way back", and those after it.
func (r *reader) stepsAround(k task) (forth, back []step) { return aroundSafetyCopy(r.stepsOf(k)) }

func (r *reader) typeForth(k task) { require.NoError(r.t, r.followForth(k.page, k.heading)) }

// applyWithDowntime types a task up to its way back, and returns the write gap.
func (h inUse) applyWithDowntime(k task) time.Duration {
	forth, _ := h.stepsAround(k)
	return h.c.keepsRows(k, forth)
}

// apply types a task up to its way back, and revert types that. Neither may cause downtime.
func (h inUse) apply(k task) { assert.Less(h.t, h.applyWithDowntime(k), briefGap) }

func (h inUse) revert(k task) {
	_, back := h.stepsAround(k)
	assert.Less(h.t, h.c.keepsRows(k, back), briefGap)
}

// answers waits until the result of a query has a text.
func (r *reader) answers(node, sql, text string) {
	r.t.Helper()
	r.asked(node, 0, text, `cd /; runuser -u postgres -- psql -Atc "`+sql+`"`)
}

// giveRole switches over as soon as the cluster allows that.
func (r *reader) giveRole(node string) {
	r.t.Helper()
	require.NoError(r.t, r.await([]string{"ready", "idle"}))
	if primary, _ := r.Primary(r.ctx); primary != node {
		r.asked(node, 0, "", "pgsqlms switchover --dry-run "+node)
		r.as(node, "pgsqlms switchover --yes "+node)
	}
	if r.Config().Systemd == lab.HostsEquipped { // a change of the primary ends Barman's receiver
		r.as(lab.Client, "test ! -e /etc/barman.d/main.conf || su - barman -c 'barman -q cron'")
	}
	r.asked(node, 0, "all is well", "pgsqlms status")
}

func (r *reader) sqlOn(node, sql string) string {
	r.t.Helper()
	out, err := r.Run(r.ctx, node, "runuser", "-u", "postgres", "--", "psql", "-p", "5432", "-Atc", sql)
	require.NoError(r.t, err)
	return strings.TrimSpace(out)
}
