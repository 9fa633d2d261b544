package rolechanges

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/store/journal"
)

// No action fails when the agent keeps a crashed primary down. crm_mon names the ban by its rule.
func TestAPrimaryThatIsKeptDownWasKilled(t *testing.T) {
	const id = "pgsqlms-crashed-pgsqld-clone-on-n1-rule"
	for ban, want := range map[crm.Ban]string{
		{ID: id, Resource: "pgsqld-clone", Node: "n1"}:                           "PostgreSQL of n1 was killed",
		{ID: id, Resource: "pgsqld-clone", Node: "n3"}:                           "",
		{ID: id, Resource: "other-clone", Node: "n1"}:                            "",
		{ID: "cli-ban-pgsqld-clone-on-n1", Resource: "pgsqld-clone", Node: "n1"}: "",
	} {
		s := crm.State{
			Instances: []crm.Instance{{Resource: "pgsqld", Clone: "pgsqld-clone", Node: "n1"}}, Bans: []crm.Ban{ban},
		}
		cause, subject := journal.Tenure{From: "n1", To: "n2"}.EndCause(s, "pgsqld")
		assert.Equal(t, want, CauseText(cause, subject, "n1"), "%+v", ban)
	}
}

func TestOnlyWhatIsProvedIsACause(t *testing.T) {
	underWay := []crm.Fencing{{Target: "n1", Action: "reboot", Status: "pending"}}
	for name, c := range map[string]struct {
		node     crm.Node
		fencings []crm.Fencing
		want     election.Cause
	}{
		"standby mode":      {node: crm.Node{Online: true, Standby: true}, want: election.CauseStandby},
		"shutting down":     {node: crm.Node{Online: true, Shutdown: true}, want: election.CauseShutdown},
		"back from a reset": {node: crm.Node{Online: true, Standby: true, Pending: true}},
		"on-fail=standby":   {node: crm.Node{Online: true, Standby: true, StandbyOnFail: true}},
		"being fenced":      {node: crm.Node{Online: true, Shutdown: true}, fencings: underWay},
		"offline":           {},
	} {
		c.node.Name = "n1"
		s := crm.State{Nodes: []crm.Node{c.node}, Fencings: c.fencings}
		cause, _ := journal.Tenure{From: "n1", To: "n2", Until: time.Now()}.EndCause(s, "pgsqld")
		assert.Equal(t, c.want, cause, name)
	}
}

func TestALaterStateOfANodeIsNoCause(t *testing.T) {
	for _, node := range []crm.Node{{Name: "n1", Online: true, Standby: true}, {Name: "n1", Unclean: true}} {
		h := builder{State: crm.State{Nodes: []crm.Node{node}}}
		all := []Promotion{{From: "n1", To: "n2", Time: time.Now().Add(-time.Hour)}}
		h.explainLast(all)
		assert.Empty(t, all[0].Cause, node)
	}
}

func TestAnExpiredConstraintIsNoCause(t *testing.T) {
	for lifetime, want := range map[time.Duration]election.Cause{time.Hour: election.CauseMoved, -time.Hour: ""} {
		cib := crm.CIB{
			Resources: []crm.Resource{{Name: "pgsqld", Clone: "c"}},
			Locations: []crm.Location{{ID: "cli-prefer-c", Resource: "c", Node: "n2", Until: time.Now().Add(lifetime)}},
		}
		cause, _ := journal.Tenure{From: "n1", To: "n2"}.MoveCause(cib, "pgsqld")
		assert.Equal(t, want, cause, lifetime)
	}
}
