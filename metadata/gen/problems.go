package main

import (
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/metadata"
)

// problem explains a code or the name of a check.
type problem struct{ name, meaning, remedy string }

func rowsOf(table []problem) (rows []metadata.Problem) {
	for _, p := range table {
		rows = append(rows, metadata.Problem{Name: p.name, Meaning: p.meaning, Remedy: p.remedy})
	}
	return rows
}

// codes explains the codes of status, explain and the metrics.
func codes() (all []problem) {
	for _, c := range diagnosis.Explained() {
		all = append(all, problem{string(c.Code), c.Meaning, c.Remedy})
	}
	return all
}

// checks explains the names under which pgsqlms check lists its findings, in alphabetical order.
var checks = []problem{
	{"agent's connection",
		"The agent cannot connect to PostgreSQL as configured, or another node's agent reports a problem",
		"Correct `pghost`, `pgport` or `pg_hba.conf`; or see `pgsqlms status`"},
	{"application_name", "A standby does not connect under its node's name, or that name is unsuitable",
		"Correct `primary_conninfo`, or rename the node"},
	{"archiving", "Archiving fails or lags, the archive has a gap, the archive gets its WAL only by streaming, or " +
		"`restore_command` is slow",
		"Repair or [complete](backups.md#complete-a-streamed-archive) the archive. After a gap, take a new backup"},
	{"clock", "Two clocks differ by more than 2 s. This is a warning, and an error if they differ by more than a " +
		"minute",
		"Check `timedatectl` or `chronyc tracking`"},
	{"clone-max", "The clone has fewer instances than there are database nodes",
		"Raise or remove this meta attribute"},
	{"clone-node-max", "The clone does not allow exactly one instance per node",
		"Set this meta attribute to 1"},
	{"configuration", "Settings or `pg_hba.conf` differ between the nodes, or a change is not applied",
		"Use [`pgsqlms config`](configuration.md), or repair the named cause"},
	{"constraints", "A ban is in place, a manual move has left its constraint behind, or a constraint fails to keep " +
		"a resource on the primary's node",
		"Unless it is intended, do as the finding says"},
	{"fence devices", "A fence device is down, a device would lose power together with its node, or a node has no " +
		"device",
		"Repair or [add a device](fencing.md)"},
	{"fencing", "Fencing is off, or a fencing is pending or has failed",
		"[Set up fencing](fencing.md), or repair the device"},
	{"fencing delay", "Two nodes could fence each other at the same moment",
		"[Set a delay](two-nodes.md)"},
	{"files", "A file in the data directory would stop `pg_rewind` or `pg_basebackup`",
		"Move it away, or give it to PostgreSQL's user"},
	{"free space", "A volume is short of space or inodes, or a rejoin has kept old data",
		"Free some space. Remove the old data once you need no rows from it"},
	{"globally-unique", "Pacemaker treats the instances as different services, and not as interchangeable copies",
		"Set this meta attribute to `false`"},
	{"health checks", "`pgsqlms-http.socket` is enabled, but does not answer or does not see the cluster",
		"Correct its address, or restart it"},
	{"kept WAL", "A replication slot is missing, unused or lost, or may keep WAL without a limit. Or too little WAL " +
		"is kept for a standby",
		"Bring the slot's consumer back, or correct the named slot or limit"},
	{"lease", "A failover would wait for the watchdog although the primary could hold " +
		"[a lease](fencing.md#the-lease), or the lease's fencing levels keep another fence device from being used",
		"Follow the finding: install nftables, run `pgsqlms init` on the primary, or add the device's levels"},
	{"logical slots", "A failover would lose a logical slot, the slot's consumer is kept waiting, or the consumer " +
		"can receive changes that the next primary may lack",
		"Correct the named slot or setting; see [`logical_failover`](reference.md#logical_failover)"},
	{"lost node", "It is not known how soon Corosync notices a lost node",
		"Check `corosync-cmapctl -g runtime.config.totem.token`"},
	{"maintenance", "Maintenance mode is on",
		"End it after your work"},
	{"migration-threshold", "Pacemaker would restart a failing primary in place forever",
		"Set this meta attribute, for example to 5"},
	{"mounts", "At boot, Pacemaker does not wait for a volume of the instance",
		"Add the printed line with `systemctl edit pacemaker`"},
	{"name service", "DNS is slow or fails on this node, or has a wrong address for another node, so the agent uses " +
		"[other addresses](setup.md#when-dns-fails)", "Repair DNS, or add the nodes' names to `/etc/hosts`"},
	{"needrestart", "After the upgrade of a library, needrestart may restart Pacemaker and Corosync, which stops " +
		"PostgreSQL",
		"Run the command that the finding prints. It adds the exception that the package of pgsqlms normally installs"},
	{"next primary", "A node lacks a locale or a library that the databases use",
		"Install it"},
	{"next start", "PostgreSQL runs, but its next start would fail",
		"Correct the named setting"},
	{"nodes", "Nodes differ where they must be equal, standbys share a slot or a name, or a node cannot run a resource",
		"Correct the node that the finding names"},
	{"notify", "Pacemaker does not notify the nodes of a coming promotion, so they cannot vote",
		"Set this meta attribute to `true`"},
	{"operations", "An operation (an action as configured for the resource) is missing or disabled, or has a wrong " +
		"timeout, interval or `on-fail`",
		"Use [the recommended values](reference.md#actions), without `on-fail=ignore` or `block`"},
	{"order", "An order constraint is missing or wrong. Such a constraint says when a colocated resource, such as " +
		"the virtual IP, starts and stops during a promotion or demotion",
		"Add or replace the constraint, as the finding says"},
	{"outsiders", "A receiver in `sync_outsiders` is not ready, or its WAL cannot be restored safely",
		"Check the receiver and `restore_command`"},
	{"pacemaker", "Pacemaker does not answer a query on this node",
		"`systemctl status pacemaker corosync`"},
	{"parameters", "A parameter of the resource is wrong or unknown",
		"Correct [the parameter](reference.md#parameters)"},
	{"primary_conninfo",
		"libpq refuses the setting, or the setting does not always lead to the primary. In a cluster made by `init`, " +
			"a setting that names the virtual IP is also reported",
		"[Name all other nodes](clients.md#a-list-of-hosts) with `target_session_attrs=primary` (`read-write` " +
			"before PostgreSQL 14). A manual setup may name the virtual IP instead"},
	{"promotable", "The resource is not a promotable clone",
		"[Configure it as one](manual-setup.md)"},
	{"promoted-max", "The clone does not allow exactly one primary",
		"Set this meta attribute to 1"},
	{"promoted-node-max", "The clone does not allow exactly one primary per node",
		"Set this meta attribute to 1"},
	{"queries", "A reader holds up a standby's replay",
		"Wait, or end its session"},
	{"quorum", "There is no quorum or DC, quorum is ignored, or Corosync's options do not suit two nodes",
		"Check `corosync-quorumtool -s`; see [Two nodes](two-nodes.md)"},
	{"receivers", "A client is connected to receive WAL but does not read it, which delays the primary's shutdown",
		"Check that client"},
	{"repair", "An automatic repair would lack rights, disk space or a suitable data directory",
		"Provide what the finding names"},
	{"replication", "A node cannot connect to another for replication, or a node accepts a replication connection " +
		"from itself",
		"Correct `pg_hba.conf`, the password, the certificate or the network"},
	{"restore_command", "PostgreSQL calls the agent as its `restore_command`, and the agent or your command cannot " +
		"be started there",
		"Read PostgreSQL's log. Correct the command, its permissions, or [its labels](install.md#selinux)"},
	{"service", "systemd would start PostgreSQL at boot, or the running instance was started outside Pacemaker's " +
		"systemd unit",
		"Disable that service, or restart the instance as the finding says"},
	{"settings", "A setting of PostgreSQL is unsafe or prevents replication, `archive_command` fails, or the pgsqlms " +
		"commands lack access to an instance",
		"Correct the named setting or right"},
	{"site", "This cluster does not follow the other site correctly, or a change of sites is unfinished",
		"See the [codes](#problem-codes) that begin with `site-`"},
	{"status", "`pgsqlms status` finds a problem, or gets no answer",
		"Run it"},
	{"stickiness", "Pacemaker 2 may restart a healthy standby when another node returns",
		"Set `resource-stickiness=2000` on the clone"},
	{"synchronous", "Commits are not safe on a standby, or could hang after the loss of one",
		"Bring a standby back, or correct the named setting or parameter"},
	{"topology", "A node attribute, a delay or a ban is wrong, or leaves no node for a failover",
		"Correct [the attribute, the delay or the ban](topologies.md)"},
	{"versions", "The nodes' versions of PostgreSQL or pgsqlms differ, or PostgreSQL is too new for pgsqlms",
		"[Upgrade](upgrades.md) the older one"},
	{"virtual IP",
		"The virtual IP lacks a constraint or setting, and may not come back after a network failure",
		"Run `pgsqlms init` [again](setup.md#when-the-network-fails). It restarts nothing"},
	{"waits", "It is not known what a shutdown or a promotion would wait for",
		"`pgsqlms check` on that node"},
	{"watchdog", "The timeouts of SBD, Corosync and Pacemaker do not fit together, or sbd's configuration file is " +
		"incomplete or not in effect",
		"Correct [the timeouts](fencing.md#timeouts) or [the " +
			"file](fencing.md#what-sbd-needs-on-each-node)"},
}
