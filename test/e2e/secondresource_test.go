//go:build lab

package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withoutData is a second resource that fails on every node.
const withoutData = `<clone id="two-clone"><meta_attributes id="two-meta">
	<nvpair id="two-promotable" name="promotable" value="true"/><nvpair id="two-notify" name="notify" value="true"/>
	</meta_attributes><primitive id="two" class="ocf" provider="heartbeat" type="pgsqlms">
	<instance_attributes id="two-params"><nvpair id="two-port" name="pgport" value="5439"/>
	<nvpair id="two-data" name="pgdata" value="/var/lib/postgresql/two"/><nvpair id="two-bin" name="bindir" value="BIN"/>
	</instance_attributes></primitive></clone>`

func TestSwitchoverBesideAFailedResource(t *testing.T) {
	c := begin(t)
	on, target := c.before.primary, c.before.standbys[0]
	c.run(on, "cibadmin", "--create", "--scope", "resources", "--xml-text", strings.Replace(withoutData, "BIN", c.PGBin(), 1))
	remove := func() {
		_, _ = c.Run(context.WithoutCancel(c.ctx), on, "sh", "-c",
			`cibadmin --delete --xml-text '<clone id="two-clone"/>'; crm_resource --cleanup`)
	}
	t.Cleanup(remove)
	c.await("the second resource has failed everywhere", func() error {
		return unless(strings.Count(c.run(on, "crm_mon", "--output-as=xml"), `<failure op_key="two_`) >= len(c.Nodes()))
	})
	c.settled()

	first, second := c.command(on, "status"), c.command(on, "status", "--resource", "two")
	t.Log(first.Stdout, second.Stdout)
	assert.Zero(t, first.Code)
	assert.Equal(t, 1, second.Code)
	moved := c.command(on, "switchover", "--resource", "pgsqld", "--yes", target)
	require.Zero(t, moved.Code, "%s%s", moved.Stdout, moved.Stderr)
	remove()
	c.end(outcome{primary: target, promotions: 1, restarted: []string{on}})
}
