//go:build lab

package e2e

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// One of three nodes is in standby mode when the primary's is lost for good, and the list of standbys is written by
// hand. The files of the stopped standby prove that it holds nothing more, and the other one is promoted.
func TestStoppedStandbyIsAWitness(t *testing.T) {
	ctx, l := labWithoutReboots(t, lab.Config{Name: labName() + "w"})
	const primary, left, away = "n1", "n2", "n3"
	config := writer.Config{
		Name: "vip", Address: net.JoinHostPort("vip", "5432"), Dial: l.Dialer(lab.Client), NodeSQL: scenario.NodeSQL,
	}
	clients, err := writer.Start(config)
	require.NoError(t, err)
	acknowledges := func(node string) {
		t.Helper()
		ack, err := clients.AwaitAck(ctx, time.Now())
		require.NoError(t, err)
		require.Equal(t, node, ack.Node)
	}
	standbyMode := func(value string) {
		t.Helper()
		_, err := l.Run(ctx, left, "crm_attribute", "--node", away, "--name", "standby", "--update", value)
		require.NoError(t, err)
	}
	acknowledges(primary)
	standbyMode("on")
	require.NoError(t, awaitErr(ctx, away+" is stopped", func() error {
		if status, err := l.Status(ctx); err != nil || status.Nodes[away].Role != "" || status.DCState != "S_IDLE" {
			return errors.Join(err, errors.New("not yet"))
		}
		return nil
	}))
	acknowledges(primary)

	began := time.Now()
	require.NoError(t, l.KillNode(ctx, primary))
	require.NoError(t, awaitErr(ctx, left+" is promoted", func() error {
		if recovers, err := l.SQL(ctx, left, "select pg_is_in_recovery()"); err != nil || recovers != "f" {
			return errors.Join(err, errors.New("not yet"))
		}
		return nil
	}))
	t.Logf("promoted after %s", time.Since(began).Round(100*time.Millisecond))
	standbyMode("off")
	acknowledges(left)
	assertAllKept(ctx, t, clients, config)
}
