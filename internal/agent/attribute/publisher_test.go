package attribute_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/nodereport"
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
