package validate

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// checkMeta wants the clone's meta attributes that the agent cannot do without. Those
// that are absent have the value wanted as their default, except notify.
func (va *Validator) checkMeta(context.Context) error {
	if !va.promotable() {
		return reason.Clone.With(va.req.Instance)
	}
	if v, told := va.req.Meta("notify"); !ocf.IsTrue(v) && (told || va.described()) {
		return reason.Notify.With(v)
	}
	for _, name := range []string{"promoted_max", "master_max"} {
		if v, ok := va.req.Meta(name); ok && v != "1" {
			return reason.PromotedMax.With(v)
		}
	}
	if v, ok := va.req.Meta("clone_node_max"); ok && v != "1" {
		return reason.CloneNodeMax.With(v)
	}
	// The instances of a unique clone have names and scores of their own.
	if v, _ := va.req.Meta("globally_unique"); ocf.IsTrue(v) {
		return reason.GloballyUnique.With(v)
	}
	return nil
}

// promotable says whether the resource is a promotable clone: Pacemaker gives the
// limits of the promoted role to the actions of no other. Run by hand, an action has
// no word of the node, nor reliably of the clone.
func (va *Validator) promotable() bool {
	_, clone := va.req.Meta("clone")
	_, promoted := va.req.Meta("promoted_max")
	_, master := va.req.Meta("master_max")
	return va.req.Node() == "" || clone && (promoted || master)
}

// described says whether the meta attributes of a resource were given. `crm_resource --validate`,
// which pcs runs before it creates a resource, knows of none yet.
func (va *Validator) described() bool {
	_, class := va.req.Meta("class") // as with crm_resource --force-start
	return class || va.req.Node() != ""
}

// checkFeatureSet wants what notify variables can be trusted since: Pacemaker 1.1.13,
// feature set 3.0.10.
func (va *Validator) checkFeatureSet(context.Context) error {
	found := va.req.FeatureSet()
	if !action.VersionAtLeast(found, []int{3, 0, 10}) {
		return reason.FeatureSet.With(found)
	}
	return nil
}

func (va *Validator) checkTools(context.Context) error {
	if err := va.crm.Check(); err != nil {
		return reason.ClusterTools.Because(err)
	}
	return nil
}
