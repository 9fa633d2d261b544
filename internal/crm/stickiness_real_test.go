//go:build realpg

package crm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
)

func TestRealASwitchoverOutweighsAnyStickiness(t *testing.T) {
	c, ctx := newAddressCIB(t), t.Context()
	c.tool("cibadmin", "--modify", "--scope", "configuration", "--xml-text", `<configuration>
		<rsc_defaults><meta_attributes id="d"><nvpair id="d1" name="resource-stickiness" value="INFINITY"/>
		</meta_attributes></rsc_defaults>
		<resources><primitive id="unrelated" class="ocf" provider="heartbeat" type="Dummy"/>
		<group id="g"><primitive id="inherits" class="ocf" provider="heartbeat" type="Dummy"/>
		<primitive id="own" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="m">
		<nvpair id="m1" name="resource-stickiness" value="600000"/></meta_attributes></primitive></group></resources>
		<constraints><rsc_colocation id="c" score="INFINITY" rsc="g" with-rsc="p-ip"/></constraints></configuration>`)
	promoted := func() string {
		return c.promoted([3]int{election.ScorePrimary, election.ScoreBest, election.ScoreBest},
			[3]string{linkUp, linkUp, linkUp})
	}
	resources := func() string { return c.tool("cibadmin", "--query", "--scope", "resources") }
	require.Equal(t, "n1", promoted())
	before, r, until := resources(), c.read().Resources[0], time.Now().Add(time.Hour)
	assert.Equal(t, []string{"inherits", "own", "p-ip"}, c.read().TooSticky(r))

	c.tool("crm_attribute", "--type", "status", "--node", "n2", "--name", TargetAttribute("p"), "--update", "true")
	require.NoError(t, c.MovePromoted(ctx, c.read(), r, "n2", until))
	require.NoError(t, c.Override(ctx, c.read(), r, Overrides{Sticky: c.read().TooSticky(r)},
		time.Now().Add(-time.Hour)))
	require.Equal(t, "n1", promoted(), "the limit has expired")
	require.NoError(t, c.Override(ctx, c.read(), r, Overrides{Sticky: c.read().TooSticky(r)}, until))
	assert.Equal(t, "n2", promoted())
	assert.Len(t, c.read().TooSticky(r), 3, "a limit that is left behind is renewed and removed")

	for range 2 {
		require.NoError(t, c.EndOverrides(ctx, r.Clone))
		assert.Equal(t, before, resources())
	}
	require.NoError(t, c.Override(ctx, c.read(), r, Overrides{Sticky: c.read().TooSticky(r)}, until))
	require.NoError(t, c.DeleteNoteAndConstraint(ctx, CommandNote{ID: MoveID(r.Clone), Node: "n1"}))
	assert.Equal(t, before, resources(), "after the loss of the command")
}
