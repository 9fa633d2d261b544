package nodestatus_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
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

// linkCluster has a primary on node a, and writes a link to its CIB only if that is to be done without a delay.
type linkCluster struct {
	system.Cluster
	rule       bool
	failures   int
	link, next string // of the node that is asked; next arrives after one more query
}

func (c *linkCluster) SetLink(_ context.Context, _, _ string, up bool, delay time.Duration) error {
	if delay == 0 {
		c.next = map[bool]string{true: "up", false: "down"}[up]
	}
	return nil
}

func (c *linkCluster) AddLinkRule(context.Context, string) error {
	c.rule = true
	return nil
}

func (c *linkCluster) CIB(context.Context) (crm.CIB, error) {
	var rule, states string
	if c.rule {
		rule = `<rsc_location id="l" rsc="ip"><rule id="r" score="-INFINITY">
			<expression id="e" attribute="ip-link" operation="eq" value="down"/></rule></rsc_location>`
	}
	for node, failures := range map[string]int{"a": c.failures, "b": 0} {
		states += fmt.Sprintf(`<node_state id="%s" uname="%[1]s"><transient_attributes><instance_attributes>
			<nvpair name="ip-link" value="%s"/><nvpair name="fail-count-ip#start_0" value="%d"/>
			</instance_attributes></transient_attributes></node_state>`, node, c.link, failures)
	}
	c.link = cmp.Or(c.next, c.link)
	return crm.ParseCIB(`<cib have-quorum="1"><configuration><resources>
		<clone id="c"><primitive id="pgsqld" type="pgsqlms"/></clone><primitive id="ip" type="IPaddr2"/></resources>
		<constraints><rsc_colocation id="w" score="INFINITY" rsc="ip" with-rsc="c" with-rsc-role="Promoted"/>` +
		rule + `</constraints></configuration><status>` + states + `</status></cib>`)
}

func TestTheLinksAreCorrectedBeforeASwitchover(t *testing.T) {
	a, b := []string{"a"}, []string{"b"}
	switchover := ocf.Notification{Promoted: a, Unpromoted: b, Demote: a, Promote: b}
	failover := ocf.Notification{Promoted: a, Unpromoted: b, Demote: a, Promote: b, Stop: a, Start: a}
	for name, c := range map[string]struct {
		node       string
		transition ocf.Notification
		up         bool
		before     linkCluster
		link       string
		rule       bool
	}{
		"a mistyped address":         {"b", switchover, false, linkCluster{rule: true, link: "up"}, "down", true},
		"its correction":             {"a", switchover, true, linkCluster{rule: true, link: "down"}, "up", true},
		"nothing has changed":        {"b", switchover, true, linkCluster{rule: true}, "", true},
		"a failover does not wait":   {"b", failover, false, linkCluster{rule: true, link: "up"}, "up", true},
		"no rule, failed everywhere": {"b", switchover, false, linkCluster{failures: 1}, "down", true},
		"no rule, no failure":        {"b", switchover, false, linkCluster{}, "", false},
		"no rule, this node can":     {"b", switchover, true, linkCluster{failures: 1}, "", false},
		"no rule, on the primary":    {"a", switchover, false, linkCluster{failures: 1}, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			req := ocf.ParseRequest([]string{"notify"},
				[]string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=" + c.node}, time.Now())
			req.Notify = c.transition
			cluster := c.before
			agent := agenttest.On(t, &cluster, req)
			agent.Links.Host = &cabledHost{Host: agent.Host, up: c.up}
			agent.Links.BeforeSwitchover(t.Context())
			assert.Equal(t, c.link, cluster.link)
			assert.Equal(t, c.rule, cluster.rule)
		})
	}
}
