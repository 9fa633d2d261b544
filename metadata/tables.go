package metadata

// Score is a promotion score, as crm_mon -A shows it.
type Score struct {
	Value   int
	Meaning string
}

// Attribute is something that the agent keeps in the cluster.
type Attribute struct{ Name, Kind, Meaning string }

// Attributes are named with RESOURCE for the name of the resource.
var attributes = []Attribute{
	{"master-RESOURCE", "node attribute, until the node's reboot", "the promotion score"},
	{"RESOURCE-status", "node attribute, until the node's reboot",
		"what is wrong with a standby, or for which vote it waits; absent when all is well"},
	{"RESOURCE-apply-delay", "node attribute, permanent", "a standby's `recovery_min_apply_delay`; absent without one"},
	{"ADDRESS-link", "node attribute, until the node's reboot",
		"`up` or `down`: the link to the network of the virtual IP whose resource is ADDRESS; only if [a constraint " +
			"refers to it](setup.md#when-the-network-fails)"},
	{"pgsqlms-RESOURCE", "property in the CIB, permanent", "[the promotion record](pacemaker.md#glossary)"},
	{"lsn_location-RESOURCE", "private node attribute", "the vote: timeline and end of WAL, in PAF's form"},
	{"ballot-RESOURCE", "private node attribute", "the vote's history of the timeline, and what the voter has stored"},
	{"stored-RESOURCE", "private node attribute",
		"which promotion record the node has on its disk, whom it has voted for, and whether it has run without a " +
			"break"},
	{"crashes-RESOURCE", "private node attribute",
		"the last crashes that were recovered in place, for `pgsqlms history`"},
	{"alone-RESOURCE", "private node attribute", "the diverged node there ran without a standby"},
	{"failover-RESOURCE", "private node attribute",
		"`pgsqlms failover` allows the promotion of that node, in one election"},
	{"summons-RESOURCE", "private node attribute",
		"an election wants to know where the WAL of the stopped standby there ends"},
	{"witness-RESOURCE", "private node attribute", "the answer to that"},
	{"shutdown_lsn-RESOURCE", "private node attribute", "where the WAL of a demoted primary ended"},
	{"archived-RESOURCE", "private node attribute", "the WAL file up to which the archive has all"},
	{"archive-gap-RESOURCE", "private node attribute",
		"the first WAL file that the archive lacks, and the first one after the gap"},
	{"version-RESOURCE", "private node attribute", "the version of pgsqlms on the node"},
	{"checkpoint-RESOURCE", "private node attribute",
		"a rejoin of that node asks the primary's agent for the first checkpoint on this timeline"},
	{"repairing-RESOURCE", "private node attribute",
		"changes as long as the repair process lives; if it stands still, another node has this one probed"},
	{"pgsqlms.command-CONSTRAINT", "cluster property, and private node attribute",
		"names the node of the command that has created that constraint; the agents remove both when that node is " +
			"lost"},
	{"switchover-target-RESOURCE", "node attribute, until the node's reboot",
		"the node is the target of `pgsqlms switchover`, whose constraint applies only while this is set"},
	{"restart-RESOURCE", "private node attribute",
		"`pgsqlms restart` asks the agent there to restart the primary in place; gone within seconds"},
	{"status-RESOURCE", "private node attribute",
		"the whole of `RESOURCE-status`, with its code and values, for `pgsqlms status`"},
	{"self-test-RESOURCE", "private node attribute",
		"the node's low volumes, its libraries, the nodes that refuse its login, and why its standby has failed"},
	{"next-start-RESOURCE", "private node attribute",
		"what a restart of PostgreSQL there brings, and SQL does not tell: the version of newer binaries, new values " +
			"of settings such as `max_connections`"},
	{"diverged-RESOURCE", "private node attribute",
		"where the node's WAL has left the cluster's, and how much only it has"},
	{"takeover-RESOURCE", "private node attribute", "the next promotion makes this standby site the active one"},
	{"slots-RESOURCE", "private node attribute", "the positions to which the standbys advance their replication slots"},
	{"permanent-slots-RESOURCE", "private node attribute", "the same for `permanent_slots`"},
	{"cascade-RESOURCE", "private node attribute",
		"a cascading standby's position, to which the primary advances its slot"},
	{"keeps-list-RESOURCE", "private node attribute", "the agent there knows the parameter `sync`"},
	{"pgsqlms.repairs-RESOURCE-on-NODE", "property in the CIB, permanent",
		"the node's last five repairs, for `pgsqlms history`"},
	{"misses-RESOURCE", "private node attribute",
		"monitors in a row without an answer, where `/run` cannot be written to"},
}

// Object is the output of a command with --output json, or a part of several.
type Object struct {
	Name   string
	Fields []Field
}

// Field is a value in an object.
type Field struct {
	Path    string // such as nodes[].lag_bytes
	Type    string
	Meaning string
}
