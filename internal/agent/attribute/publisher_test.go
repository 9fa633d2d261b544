package attribute_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/nodereport"
)

func TestAValueIsWrittenAgainOnlyWhenItMayBeLost(t *testing.T) {
	for _, c := range []struct {
		attribute.Attribute
		ofRole bool
	}{
		{attribute.Version, false},
		{attribute.SelfTest, false},
		{attribute.NextStart, false},
		{attribute.Slots, true},
		{attribute.Archived, true},
	} {
		t.Run(c.Name, agenttest.InBubble(func(t *testing.T) {
			a, cluster := agenttest.New(nil)
			key := "b " + c.Name + "-pgsqld"
			writes := func(value string) bool {
				delete(cluster.Attributes, key)
				require.NoError(t, a.Attributes.Publish(t.Context(), c.Attribute, value))
				return cluster.Attributes[key] == value
			}
			assert.True(t, writes("1"))
			assert.False(t, writes("1"))
			assert.True(t, writes("2"))
			a.Attributes.Reset()
			assert.True(t, writes("2"), "after a restart of attrd")
			a.RememberPromotion()
			assert.Equal(t, c.ofRole, writes("2"), "after a change of role")
			time.Sleep(time.Hour)
			assert.Equal(t, c.ofRole, writes("2"), "much later")
		}))
	}
}

// An agent that cannot decode one key takes the whole state file for empty.
func TestTheCacheHasTheFormatOfOlderAgents(t *testing.T) {
	const text = `{"version":"0.4.0","versionChecked":"2026-11-21T14:04:37Z","selfTest":4294967295,
		"selfTested":"2026-11-21T14:04:38Z","nextStart":"x","slotsTold":"3","slotsToldAt":"2026-11-21T14:04:39Z",
		"archiveTold":"f n1","archiveToldAt":"2026-11-21T14:04:40Z","links":{"ip":true}}`
	var s attribute.State
	require.NoError(t, json.Unmarshal([]byte(text), &s))
	written, err := json.Marshal(s)
	require.NoError(t, err)
	assert.JSONEq(t, text, string(written))
}

func TestAValueIsWrittenAfterAWriteThatMayHaveReplacedIt(t *testing.T) {
	for _, published := range []attribute.Attribute{attribute.NextStart, attribute.SelfTest} {
		a, cluster := agenttest.New(nil)
		require.NoError(t, a.Attributes.Publish(t.Context(), published, "A"))
		cluster.Failing = context.DeadlineExceeded // attrd takes the value all the same
		require.Error(t, a.Attributes.Publish(t.Context(), published, "B"))

		cluster.Failing = nil
		require.NoError(t, a.Attributes.Publish(t.Context(), published, "A"))
		assert.Equal(t, "A", cluster.Attributes["b "+published.Name+"-pgsqld"])
	}
}

// The commands may not import the agent, and have their own functions for these names.
func TestTheTableHasTheNamesThatTheCommandsRead(t *testing.T) {
	var names []string
	for _, a := range attribute.Table {
		names = append(names, a.Name+"-pgsqld")
	}
	for _, nameOf := range []func(resource string) string{
		crm.VersionAttribute, crm.NextStartAttribute, crm.BallotAttribute,
		crm.CrashesAttribute, crm.DivergedAttribute, crm.AloneAttribute, crm.CheckpointAttribute,
		crm.StoredAttribute, nodereport.SelfTestAttribute, nodereport.StatusAttribute,
	} {
		assert.Contains(t, names, nameOf("pgsqld"))
	}
}

func TestTheCacheOfKeepsListIsSharedWithOlderAgents(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.Attributes.State.Update(func(s *attribute.State) { s.ListReady = true })
	published, _ := a.Attributes.Last(attribute.KeepsList)
	require.Equal(t, attribute.ListPrepared, published)

	require.NoError(t, a.Attributes.Publish(t.Context(), attribute.KeepsList, "lost-wal"))
	require.False(t, a.Remembered().ListReady)
	require.NoError(t, a.Attributes.Publish(t.Context(), attribute.KeepsList, attribute.ListPrepared))
	require.True(t, a.Remembered().ListReady)
	a.Attributes.Reset()
	require.False(t, a.Remembered().ListReady)
}
