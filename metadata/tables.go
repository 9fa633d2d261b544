package metadata

// Score is a promotion score, as crm_mon -A shows it.
type Score struct {
	Value   int
	Meaning string
}

// Attribute is something that the agent keeps in the cluster.
type Attribute struct{ Name, Kind, Meaning string }

// private is the kind of the attributes that only the page for developers lists.
const private = "private node attribute"

// Attributes are named with RESOURCE for the name of the resource.
var attributes = []Attribute{
	{"master-RESOURCE", "node attribute, until the node's reboot", "the promotion score"},
	{"RESOURCE-status", "node attribute, until the node's reboot",
		"what is wrong with a standby, or for which vote it waits; absent when all is well"},
	{"RESOURCE-apply-delay", "node attribute, permanent", "a standby's `recovery_min_apply_delay`; absent without one"},
	{"RESOURCE-flaws", "node attribute, permanent",
		"what [ranks the node down](commands.md#could-the-next-primary-serve), such as `library:1`; " +
			"absent on a sound node"},
	{"RESOURCE-inventory", "node attribute, permanent",
		"a checksum that the primary writes when its libraries or failover slots change, so that the standbys " +
			"compare theirs again"},
	{"RESOURCE-addresses", "node attribute, permanent",
		"the machine's own addresses, which [`pgsqlms remove` shuts out](security.md#removed-machines); " +
			"absent if it has only one"},
	{"ADDRESS-link", "node attribute, until the node's reboot",
		"whether the node's link to the network of the virtual IP is `up` or `down`. ADDRESS stands for the name of " +
			"the virtual IP's resource. The attribute exists only if [a constraint refers to " +
			"it](setup.md#when-the-network-fails)"},
	{"pgsqlms-RESOURCE", "property in the CIB, permanent", "[the promotion record](pacemaker.md#glossary)"},
	{"lsn_location-RESOURCE", private, "the vote: timeline and end of WAL, in PAF's form"},
	{"ballot-RESOURCE", private, "the vote's history of the timeline, and what the voter has stored"},
	{"stored-RESOURCE", private,
		"which promotion record the node has on its disk, whom it has voted for, and whether it has run without a " +
			"break"},
	{"crashes-RESOURCE", private, "the last crashes that were recovered in place, for `pgsqlms history`"},
	{"alone-RESOURCE", private, "the diverged node there ran without a standby"},
	{"failover-RESOURCE", private, "`pgsqlms failover` allows the promotion of that node, in one election"},
	{"summons-RESOURCE", private, "an election wants to know where the WAL of the stopped standby there ends"},
	{"witness-RESOURCE", private, "the answer to `summons-RESOURCE`"},
	{"shutdown_lsn-RESOURCE", private, "where the WAL of a demoted primary ended"},
	{"archived-RESOURCE", private, "the segment up to which the archive is complete, apart from noted gaps"},
	{"version-RESOURCE", private, "the version of pgsqlms on the node"},
	{"checkpoint-RESOURCE", private,
		"a rejoin of that node asks the primary's agent for the first checkpoint on this timeline"},
	{"repairing-RESOURCE", private,
		"changes as long as the repair process lives; if it stands still, another node has this one probed"},
	{"pgsqlms.command-CONSTRAINT", "cluster property, and private node attribute",
		"the node on which a pgsqlms command has created the temporary constraint CONSTRAINT. If that node is lost, " +
			"the agents remove the property and the constraint"},
	{"switchover-target-RESOURCE", "node attribute, until the node's reboot",
		"marks the node that `pgsqlms switchover` is to promote. The constraint by which that command moves the " +
			"primary applies only while the attribute is set"},
	{"restart-RESOURCE", private,
		"`pgsqlms restart` asks the agent there to restart the primary in place; gone within seconds"},
	{"status-RESOURCE", private, "the whole of `RESOURCE-status`, with its code and values, for `pgsqlms status`"},
	{"self-test-RESOURCE", private,
		"the node's low volumes, its libraries, the nodes that refuse its login, why its standby has failed, and " +
			"whether the agent keeps its list of nodes"},
	{"tls-RESOURCE", private,
		"the nodes at which this one has logged in with TLS, so that they require that"},
	{"next-start-RESOURCE", private,
		"what a restart of PostgreSQL there brings, and SQL does not tell: the version of newer binaries, new values " +
			"of settings such as `max_connections`"},
	{"diverged-RESOURCE", private, "where the node's WAL has left the cluster's, and how much only it has"},
	{"takeover-RESOURCE", private, "the next promotion makes this standby site the active one"},
	{"slots-RESOURCE", private, "the positions to which the standbys advance their replication slots"},
	{"permanent-slots-RESOURCE", private, "as `slots-RESOURCE`, for `permanent_slots`"},
	{"cascade-RESOURCE", private, "a cascading standby's position, to which the primary advances its slot"},
	{"keeps-list-RESOURCE", private, "the agent there knows the parameter `sync`"},
	{"pgsqlms.archive-gap-TIMELINE-RESOURCE", "property in the CIB, permanent",
		"[a gap in the archive](backups.md#a-gap-in-the-archive): its first segment and the first one after it, " +
			"or `closed`"},
	{"pgsqlms.repairs-RESOURCE-on-NODE", "property in the CIB, permanent",
		"the node's last five repairs, for `pgsqlms history`"},
	{"pgsqlms.pools-RESOURCE", "property in the CIB, permanent",
		"[the pools that are paused](clients.md#pause-the-pool-for-a-switchover), as a JSON array"},
	{"pgsqlms.changes-RESOURCE", "property in the CIB, permanent",
		"how many [changes of the configuration](configuration.md#change-the-primary) each timeline has"},
	{"clients-ADDRESS", private,
		"the connections that the virtual IP with the resource ADDRESS has on another node, for their reset"},
	{"lease-RESOURCE", private, "a mark by which a primary whose lease has run out tests whether Corosync delivers"},
	{"misses-RESOURCE", private, "monitors in a row without an answer, where `/run` cannot be written to"},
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
