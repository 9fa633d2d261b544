package nodestatus_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/wal"
)

type instance struct {
	agenttest.FakeInstance
	found readiness.SelfTest
	tests int
}

func (i *instance) SelfTest(context.Context, []string) (readiness.SelfTest, error) {
	i.tests++
	return i.found, nil
}

const attribute = "b self-test-pgsqld"

func TestOnlyAChangeIsPublished(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		a, cluster := agenttest.New(nil)
		db := &instance{found: readiness.SelfTest{Libraries: []string{"plpgsql"}}}
		a.DB = db
		a.UseRequest(agenttest.PromotedMonitor())
		a.Wire()
		after := func(d time.Duration) (published string) {
			time.Sleep(d)
			delete(cluster.Attributes, attribute)
			a.SelfTest.Monitor(t.Context(), query.Status{}, nil)
			return cluster.Attributes[attribute]
		}
		assert.Contains(t, after(0), "plpgsql")
		assert.Empty(t, after(time.Second))
		assert.Equal(t, 1, db.tests)
		assert.Empty(t, after(time.Minute))
		db.found.LowSpace = []datadir.Space{{Path: "/srv"}}
		assert.Contains(t, after(time.Minute), "/srv")
		a.Attributes.Reset()
		assert.NotEmpty(t, after(0))

		a.UseRequest(agenttest.PromotedMonitor())
		a.SelfTest.AfterFailure(t.Context(), &ocf.Error{Name: "start", Text: "it has exited", Help: "read its log"})
		assert.Contains(t, cluster.Attributes[attribute], "read its log")
		assert.Contains(t, cluster.Attributes[attribute], "/srv")
		assert.NotEmpty(t, after(0), "the first monitor after a start replaces that")
	})(t)
}

func (i *instance) WALPositionOnDisk(context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{End: wal.Position{Timeline: 3, LSN: 100}, Read: true}, nil
}

// A failover may wait for any other stop.
func TestTheEndOfTheWALIsPublishedOnlyIfAllInstancesStop(t *testing.T) {
	all := []string{"a", "b"}
	for want, n := range map[bool][]ocf.Notification{
		true:  {{Active: all, Stop: all}},
		false: {{Active: all, Stop: all[1:]}, {Active: all, Stop: all, Start: all[1:]}, {}},
	} {
		for _, one := range n {
			a, cluster := agenttest.New(nil)
			a.DB = &instance{}
			a.UseRequest(agenttest.PromotedMonitor())
			a.Req.Notify = one
			a.Wire()
			a.SelfTest.AfterStop(t.Context())
			assert.Equal(t, want, strings.Contains(cluster.Attributes[attribute], "3#100"), one)

			a.SelfTest.AfterFailure(t.Context(), &ocf.Error{Name: "start", Text: "it has exited"})
			a.SelfTest.AfterStop(t.Context())
			assert.Contains(t, cluster.Attributes[attribute], "it has exited")
		}
	}
}
