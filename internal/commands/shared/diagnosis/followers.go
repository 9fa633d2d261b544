package diagnosis

import (
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

const (
	followerFailed Code = "follower-failed"
	followerAway   Code = "follower-away"
)

// followerConditions concern the resources that are colocated with the primary, and remote nodes.
var followerConditions = []Condition{
	{Code: "remote-node", Check: "nodes", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "PostgreSQL may start on a Pacemaker Remote node, where it can neither vote nor be promoted",
		Remedy:  "Add the constraint that `pgsqlms status` prints",
		Find: func(d *Diagnosis) (found []Case) {
			for _, node := range d.OpenRemotes() {
				found = append(found,
					ReportOn(node, Report("a remote node, and nothing keeps "+d.Resource.Name+
						" from it: Pacemaker starts an instance there, which can neither vote nor be promoted",
						"a constraint that keeps it off", KeepOff(d.Resource, node)))...)
			}
			return found
		}},
	{Code: "follower-not-installed", Check: "nodes", Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksService,
		Meaning: "The node lacks the agent of a colocated resource, such as the virtual IP",
		Remedy:  "Install or upgrade its package; then `pcs resource cleanup NAME`",
		OfNode: func(d *Diagnosis, v *Node) (found []Case) {
			for _, name := range d.CIB.MandatoryFollowers(d.Resource) {
				if d.CIB.IsNotInstalled(v.Name, name) && len(neverPrimary(d, v)) == 0 {
					found = append(found, Report(name+" cannot follow a primary to this node: Pacemaker has found "+
						d.CIB.TypeOf(name)+" not installed",
						"that agent on every node that can be promoted", "install or upgrade its package, then "+
							shell.Line("crm_resource", "--cleanup", "-r", name, "-N", v.Name))...)
				}
			}
			return found
		}},
	{Code: followerFailed, Level: LevelError, Shown: InStatus,
		Meaning: "A colocated resource, such as the virtual IP, has failed",
		Remedy:  "Repair the cause; then `pcs resource cleanup NAME`",
		Find: ofFollowers(func(_ *Diagnosis, f Follower) []Case {
			return ReportIf(f.Failed, f.Name+" has failed", "", "repair the cause, then crm_resource --cleanup -r "+
				shell.Word(f.Name))
		}),
	},
	{Code: followerAway, Level: LevelError, Shown: InStatus,
		Meaning: "A colocated resource, such as the virtual IP, is stopped or on the wrong node",
		Remedy:  "`crm_resource --why -r NAME`",
		Find: ofFollowers(func(d *Diagnosis, f Follower) []Case {
			if f.disabled && misplaced(d, f) {
				return Report(f.Name+" is disabled, and is to run with the primary", "",
					"crm_resource -r "+shell.Word(f.Name)+" --meta -d target-role")
			}
			where := "on " + console.And(f.Nodes)
			if len(f.Nodes) == 0 {
				where = "nowhere"
			}
			return ReportOn(d.PromotedNode(), ReportIf(misplaced(d, f) && (f.bound || len(f.Nodes) == 0),
				f.Name+" runs "+where+", and is to run here, with the primary", "",
				"crm_resource --why -r "+shell.Word(f.Name)))
		}),
	},
	{Code: "follower-apart", Level: LevelWarning, Shown: InStatus,
		Meaning: "A resource that should preferably run on the primary's node runs on another node",
		Remedy:  "`crm_resource --why -r NAME`",
		Find: ofFollowers(func(d *Diagnosis, f Follower) []Case {
			return ReportOn(d.PromotedNode(), ReportIf(misplaced(d, f) && !f.bound && len(f.Nodes) > 0,
				f.Name+" runs on "+console.And(f.Nodes)+", and would better be here, with the primary", "",
				"crm_resource --why -r "+shell.Word(f.Name)))
		}),
	},
	{Code: "follower-under-way", Level: LevelWarning, Shown: InStatus | InTitle,
		Meaning: "Pacemaker is running an action on a colocated resource",
		Remedy:  "Wait",
		Find: ofFollowers(func(_ *Diagnosis, f Follower) []Case {
			return ReportIf(f.pending != "", f.Name+": "+f.pending, "", "")
		}),
	},
	{Code: "follower-unmanaged", Level: LevelWarning, Shown: InStatus,
		Meaning: "A colocated resource is unmanaged, so Pacemaker does not recover it",
		Remedy:  "After your work, `pcs resource manage NAME`",
		Find: ofFollowers(func(d *Diagnosis, f Follower) []Case {
			return stranded(d, f, ReportIf(f.unmanaged && !d.InMaintenanceMode(),
				f.Name+" is unmanaged: Pacemaker does not recover it", "",
				"crm_resource -r "+shell.Word(f.Name)+" --meta -d is-managed"))
		}),
	},
}

// Follower is a resource that is colocated with the primary, such as a virtual IP.
type Follower struct {
	Name string `json:"name"`
	// the nodes on which this resource runs; a follower is a resource that runs with the primary, such as the virtual
	// IP
	Nodes  []string `json:"nodes"`
	Failed bool     `json:"failed"` // failed or blocked

	bound     bool // it may run nowhere else
	pending   string
	unmanaged bool
	disabled  bool
}

// stranded marks the findings about a follower that Pacemaker would start on no new primary. Clients need a virtual IP.
func stranded(d *Diagnosis, f Follower, found []Case) []Case {
	if len(found) > 0 && d.ifVirtualIP(f.Name) != "" {
		found[0].Blocks = BlocksClients
	}
	return found
}

func ofFollowers(look func(*Diagnosis, Follower) []Case) func(*Diagnosis) []Case {
	return func(d *Diagnosis) (found []Case) {
		for _, f := range d.FollowersOfPrimary() {
			for _, one := range look(d, f) {
				one.virtualIP = d.ifVirtualIP(f.Name)
				found = append(found, one)
			}
		}
		return found
	}
}

// ifVirtualIP returns the name of a resource if that is an address which must run with the primary, and "" otherwise.
func (d *Diagnosis) ifVirtualIP(resource string) string {
	if slices.Contains(d.CIB.MandatoryFollowers(d.Resource), resource) && len(d.CIB.Addresses([]string{resource})) > 0 {
		return resource
	}
	return ""
}

// bansOfAllAddresses returns the constraints that keep the virtual IPs off a node; none if one of them may run there.
func (d *Diagnosis) bansOfAllAddresses(node string) (ids []string) {
	for _, name := range d.CIB.MandatoryFollowers(d.Resource) {
		if d.ifVirtualIP(name) == "" {
			continue
		}
		before := len(ids)
		for _, l := range d.FollowerConstraints() {
			if l.Node == node && l.Score <= -crm.Infinity && (l.Resource == name || l.Resource == d.CIB.GroupOf(name)) {
				ids = append(ids, l.ID)
			}
		}
		if len(ids) == before {
			return nil
		}
	}
	return ids
}

// IsVirtualIPDown reports whether the finding is that a virtual IP has failed, or does not run with the primary.
func (c Case) IsVirtualIPDown() bool {
	return c.virtualIP != "" && (c.Code == followerFailed || c.Code == followerAway)
}

// LacksVirtualIP reports whether a virtual IP has failed, or does not run with the primary.
func (d *Diagnosis) LacksVirtualIP() bool { return len(d.Select(Case.IsVirtualIPDown)) > 0 }

func (d *Diagnosis) FollowersOfPrimary() []Follower {
	all := []Follower{}
	if !d.Live() {
		return all
	}
	bound := d.CIB.MandatoryFollowers(d.Resource)
	for _, name := range d.CIB.Followers(d.Resource) {
		f := Follower{Name: name, Nodes: []string{}, bound: slices.Contains(bound, name)}
		for _, i := range d.State.Instances {
			if i.Resource != name {
				continue
			}
			if i.Role != crm.RoleStopped && i.Node != "" {
				f.Nodes = append(f.Nodes, i.Node)
			}
			f.Failed = f.Failed || i.Failed || i.Blocked
			f.unmanaged, f.disabled = f.unmanaged || !i.Managed, f.disabled || i.Disabled
			if f.pending == "" && i.UnderWay() {
				f.pending = i.Pending
			}
		}
		all = append(all, f)
	}
	return all
}

// misplaced reports whether a follower does not run on the primary's node. It is false for one that has failed, or has
// a pending action.
func misplaced(d *Diagnosis, f Follower) bool {
	promoted := d.PromotedNode()
	return !f.Failed && f.pending == "" && promoted != "" && !slices.Equal(f.Nodes, []string{promoted})
}
