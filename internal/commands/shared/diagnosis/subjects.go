package diagnosis

import "slices"

// Codes is a set of conditions. Decisions go by such sets, and never by the label under which a finding is shown.
type Codes []Code

// Has reports whether a finding is one of these conditions'.
func (c Codes) Has(one Case) bool { return slices.Contains(c, one.Code) }

// The conditions by their subject.
var (
	// OfPacemaker say whether Pacemaker answers, and has a quorum.
	OfPacemaker = Codes{
		"pacemaker-silent", "cib-unknown", "node-name-unknown",
		"corosync-unknown", "no-coordinator", "no-quorum", "no-quorum-ignored", "quorum",
	}

	// OfPrimary say whether there is exactly one primary.
	OfPrimary = Codes{TwoPrimaries, NoPrimary, "primary-not-running", "standby-site"}

	// OfMembership say whether Pacemaker can use a node.
	OfMembership = Codes{
		NodeLost, "node-offline", "pacemaker-down", "node-joining", "node-in-standby", "node-in-maintenance",
		"node-leaving", "node-online",
	}

	// OfManagement say whether Pacemaker acts on a node's instance.
	OfManagement = Codes{InstanceBlocked, InstanceFailed, "unmanaged", "managed", "no-instance"}

	// OfConstraints say whether a constraint restricts the primary.
	OfConstraints = Codes{"constraint", "mild-constraint"}

	ofFencing = Codes{FencingOff, NoFenceDevice, "fence-device-down", "fencing-trouble"}

	// ofSettings say whether the nodes have applied the settings for all nodes.
	ofSettings = Codes{"settings-unreadable", "setting-refused", "setting-not-applied", NotFollowed, "drill-unfinished"}
)
