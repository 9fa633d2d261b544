package agenttest

import (
	"time"

	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// FollowedByTwo returns the state of the primary b while its commits wait for a or c.
func FollowedByTwo() assembly.ActionState {
	return assembly.ActionState{
		Record: "serial=2 timeline=2 node=b from=1@0/1000 sync=b:1:a,c",
		Scores: map[string]int{"a": election.ScoreBest, "b": election.ScorePrimary, "c": election.ScoreBest},
	}
}

// WithoutPAF returns the attributes of standbys that run this agent.
func WithoutPAF() map[string]string {
	return map[string]string{"a version-pgsqld": "1", "c version-pgsqld": "1"}
}

// PromotedOn returns the state of a healthy cluster of a, b and c.
func PromotedOn(primary string) crm.State {
	s := crm.State{Quorum: true}
	for _, node := range []string{"a", "b", "c"} {
		i := crm.Instance{
			Resource: "pgsqld", Clone: "pgsqld-clone", Node: node, Role: crm.RoleUnpromoted, Managed: true,
		}
		if node == primary {
			i.Role = crm.RolePromoted
		}
		s.Instances = append(s.Instances, i)
	}
	return s
}

// PromotedMonitor returns the request for a recurring monitor of the promoted instance.
func PromotedMonitor() ocf.Request {
	return ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b",
		"OCF_RESKEY_CRM_meta_interval=15000", "OCF_RESKEY_CRM_meta_role=Promoted",
	}, time.Now())
}

// ThreeNodes returns the state of a cluster of a, b and c with the primary b, after change.
func ThreeNodes(change func(*crm.State)) crm.State {
	s := crm.State{Quorum: true, Fencing: true}
	for _, node := range []string{"a", "b", "c"} {
		role := crm.RoleUnpromoted
		if node == "b" {
			role = crm.RolePromoted
		}
		s.Nodes = append(s.Nodes, crm.Node{Name: node, Online: true})
		s.Instances = append(s.Instances, crm.Instance{
			Resource: "pgsqld", Clone: "pgsqld-clone", Node: node, Role: role, Managed: true,
		})
	}
	change(&s)
	return s
}

// MonitorOf returns the request for a recurring monitor of an instance in that role.
func MonitorOf(role, featureSet string) ocf.Request {
	return ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=1000",
		"OCF_RESKEY_CRM_meta_timeout=10000",
		"OCF_RESKEY_CRM_meta_role=" + role, "OCF_RESKEY_crm_feature_set=" + featureSet,
	}, time.Now())
}

// RecurringMonitor returns the request for a recurring monitor on node b, with a timeout of a minute.
func RecurringMonitor() ocf.Request {
	return ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=15000",
		"OCF_RESKEY_CRM_meta_timeout=60000",
	}, time.Now())
}
