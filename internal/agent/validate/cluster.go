package validate

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// checkMeta checks the clone's meta attributes that the agent depends on. All but notify have the right default.
func (v *Validator) checkMeta(context.Context) error {
	if !v.isPromotable() {
		return reason.Clone.With(v.Req.Instance)
	}
	if value, given := v.Req.Meta("notify"); !ocf.IsTrue(value) && (given || v.hasMeta()) {
		return reason.Notify.With(value)
	}
	for _, name := range []string{"promoted_max", "master_max"} {
		if value, ok := v.Req.Meta(name); ok && value != "1" {
			return reason.PromotedMax.With(value)
		}
	}
	if value, ok := v.Req.Meta("clone_node_max"); ok && value != "1" {
		return reason.CloneNodeMax.With(value)
	}
	// The instances of a unique clone have names and scores of their own.
	if value, _ := v.Req.Meta("globally_unique"); ocf.IsTrue(value) {
		return reason.GloballyUnique.With(value)
	}
	return nil
}

// isPromotable reports whether the resource is a promotable clone: only then does Pacemaker pass the limits of the
// promoted role. A manual action has no node name and no reliable meta attributes, and passes.
func (v *Validator) isPromotable() bool {
	_, clone := v.Req.Meta("clone")
	_, promoted := v.Req.Meta("promoted_max")
	_, master := v.Req.Meta("master_max")
	return v.Req.Node() == "" || clone && (promoted || master)
}

// hasMeta reports whether the resource's meta attributes were passed. `crm_resource --validate`, which pcs runs before
// it creates a resource, has none yet.
func (v *Validator) hasMeta() bool {
	_, class := v.Req.Meta("class") // as with crm_resource --force-start
	return class || v.Req.Node() != ""
}

// checkFeatureSet requires feature set 3.0.10 (Pacemaker 1.1.13), the first with reliable notify variables.
func (v *Validator) checkFeatureSet(context.Context) error {
	found := v.Req.FeatureSet()
	if !action.VersionAtLeast(found, []int{3, 0, 10}) {
		return reason.FeatureSet.With(found)
	}
	return nil
}

func (v *Validator) checkTools(context.Context) error {
	if err := v.CRM.Check(); err != nil {
		return reason.ClusterTools.Because(err)
	}
	return nil
}
