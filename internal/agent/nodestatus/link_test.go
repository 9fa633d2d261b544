package nodestatus_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
)

type cabledHost struct {
	system.Host
	up  bool
	err error
}

func (h *cabledHost) HasLink(context.Context, crm.Address) (bool, error) { return h.up, h.err }

func TestALinkIsPublishedOnlyWhenItChanges(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{"CRM_meta_on_node": "b"})
	host := &cabledHost{Host: a.Host, up: true}
	a.Links.Host = host
	const untouched, key = "untouched", "b ip-link"
	expect := func(want, why string) {
		cluster.Attributes[key] = untouched
		a.Links.Publish(t.Context(), []crm.Address{{Resource: "ip"}})
		assert.Equal(t, want, cluster.Attributes[key], why)
	}
	expect("up", "an earlier value may be left")
	expect(untouched, "nothing has changed")
	host.up, host.err = false, errors.New("no answer")
	expect(untouched, "the link is not known")
	host.err, cluster.Failing = nil, errors.New("too late")
	expect("down", "attrd has the value, but its answer is lost")
	host.up, cluster.Failing = true, nil
	expect("up", "so the old value is written again")
	a.Attributes.Reset()
	expect("up", "attrd has lost it")
}
