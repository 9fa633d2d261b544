package metadata

import "slices"

// Warning is what the log says, with the level WARNING, of a trouble in spite of which the action went on.
type Warning struct {
	Texts []string // beginnings of lines; three dots stand for what was found
	Help  string   // what it means and what to do; may have links of docs/
}

// Warnings returns the rows of the reference. Whoever adds a warning to the agent adds a row here, which a test asks
// for.
func Warnings() []Warning { return slices.Clone(warnings) }

var warnings = []Warning{
	{[]string{"the cluster's settings are not applied here", "setting ... is left as it is here"},
		"PostgreSQL goes on with its earlier values, and each monitor tries again. Repair the cause, or [take the " +
			"setting back](configuration.md)"},
	{[]string{"this node does not follow the primary's configuration"},
		"PostgreSQL goes on with its own files; see " +
			"[If a node does not follow](configuration.md#if-a-node-does-not-follow)"},
	{[]string{"the lines of pg_hba.conf that require TLS from the nodes are not changed"},
		"PostgreSQL keeps its rules, and the agent tries again within a minute. Repair the cause; see " +
			"[TLS between the nodes](security.md#tls-between-the-nodes)"},
	{[]string{"the rows of unlogged tables, if there are any, are not kept"},
		"PostgreSQL is started all the same, and [empties those tables](operations.md#unlogged-tables). Repair the " +
			"cause before the next stop"},
	{[]string{"the hosts in primary_conninfo are not changed to ..."},
		"[The list of hosts](setup.md#the-list-of-nodes) in this node's `primary_conninfo` may lack the primary, or " +
			"may still consist of the virtual IP. Repair the cause; monitors try again every 20 s"},
	{[]string{"the name service is slow or fails for ..., so the last known addresses are used"},
		"Repair DNS. The cluster [works without it](setup.md#when-dns-fails) meanwhile"},
	{[]string{"the name service lacks the address that Corosync has for ..."},
		"Correct DNS or `/etc/hosts` on this node"},
	{[]string{"postgresql.conf has lost the block of init and join"},
		"Nothing to do; see [templates](setup.md#if-a-template-overwrites-a-file)"},
	{[]string{"pg_hba.conf had lost the rules of init and join"},
		"Add them to [your template](setup.md#if-a-template-overwrites-a-file)"},
	{[]string{"the lines of init and join may not be in force here"},
		"Repair the cause; monitors try again every 10 s"},
	{[]string{"created the directory ..., which the primary has for a new tablespace"},
		"The standby had crashed for lack of it; see [tablespaces](operations.md#tablespaces)"},
	{[]string{"the addresses in primary_conninfo are not changed"},
		"[DNS fails](setup.md#when-dns-fails), and this standby may not reach the next primary. Repair DNS, or add " +
			"the names to `/etc/hosts`"},
	{[]string{"primary_conninfo cannot be changed for a change of sites"},
		"The standby streams from the wrong site, or from none. Repair the cause; each monitor tries again. See " +
			"[what both sites need](second-site.md#what-both-sites-need)"},
	{[]string{"... was changed outside the agent on this node"},
		"The agent has restored the value that is set for all nodes. [Change the setting](configuration.md) on " +
			"the primary, or with `pgsqlms config`"},
	{[]string{"the CIB has an older promotion record (...) than this node has seen"},
		"A node that was cut off returned with an older configuration, and Pacemaker copied it to all nodes. The " +
			"agent writes the newer record back. Check whether recent changes to constraints, parameters and " +
			"properties were undone as well. The files `/var/lib/pacemaker/cib/cib-*.raw` hold the earlier " +
			"configurations"},
	{[]string{"the WAL in ... ends at ..., but this node has held WAL up to"},
		"The data was replaced by an older copy, or its WAL is damaged. The node [does not count in an " +
			"election](reference-limits.md#when-a-promotion-waits) until it has caught up with a primary"},
	{[]string{
		"only the CIB keeps the promotion record here",
		"a node may be promoted when the primary at ... no longer answers",
	},
		"`/var/lib/pgsqlms` cannot be written to, or its disk hangs. Repair that: [an election relies on " +
			"it](data-safety.md#guarantees)"},
	{[]string{"synchronous_standby_names is left as it is: the promotion record has not been stored by"},
		"Before the agent adds standbys to the setting, or lets commits wait for fewer standbys, the named nodes " +
			"must have stored the promotion record. Check on those nodes whether the monitors run, and whether " +
			"`/var/lib/pgsqlms` can be written to"},
	{[]string{"this standby is sent WAL of timeline ... beyond ..., where the cluster has left it"},
		"An old primary runs although it was reported as fenced: [switch its node " +
			"off](troubleshooting.md#two-primaries). This standby may have acknowledged commits of that old primary"},
	{[]string{"the promotion record cannot be restored"},
		"Check pacemaker-based. The next vote, start or monitor tries again"},
	{[]string{"the instance in ... is a primary on timeline ..., but the cluster did not promote it"},
		"The instance was promoted by hand, or is an old primary that still runs or was started by hand. See [two " +
			"primaries](troubleshooting.md#two-primaries)"},
	{[]string{"the instance in ... is a primary on timeline ..., and whether the cluster has promoted it is not known"},
		"The promotion record or the scores could not be read: check pacemaker-based and pacemaker-attrd"},
	{[]string{"an election waits for this node, and its files do not tell how much WAL it holds"},
		"PostgreSQL is [stopped on " +
			"purpose](reference-limits.md#when-a-promotion-waits) here. End the node's standby mode " +
			"or its ban, so that it votes"},
	{[]string{"timeline ... has no history file in pg_wal"},
		"The agent continues without knowing where that timeline began. Copy the file (`0000000B.history` for " +
			"timeline 11) from another node or the archive"},
	{[]string{"this node's standby was repaired automatically (...)"},
		"The parameter [`repair`](reference.md#repair) allows that. Check whether rows that only this node had are " +
			"missing: they are in the old data or the WAL that the line names"},
	{[]string{"PostgreSQL on ... is kept stopped, and no repair process runs there"},
		"Because [`repair`](reference.md#repair) is on, the agent has that node's failures cleared, and an " +
			"interrupted repair continues. Find out why PostgreSQL has failed so often there, or what has killed the " +
			"repair process"},
	{[]string{"constraint ... is removed: the command on ... that created it has ended"},
		"That node was lost, or its Pacemaker restarted, during a switchover, restart or rejoin. Run the command " +
			"again if it is still needed"},
	{[]string{"the pools are resumed: the command on ... that paused them has ended"},
		"That node was lost during a switchover or a restart, or the command could not resume a pool. Nothing is " +
			"left to do"},
	{[]string{"a pool may still be paused"},
		"`pgsqlms config pool show` tells which. [Resume it by hand](clients.md#resume-a-pool-by-hand)"},
	{[]string{"this node's standby is not repaired automatically"},
		"The line says why. [Repair the standby yourself](recovery.md#rejoin-a-diverged-node)"},
	{[]string{"the archive has a gap from ..."},
		"The new primary does not have WAL that the last one may not have archived. Another node archives that " +
			"WAL if it has a copy. If `pgsqlms status` keeps reporting " +
			"[the gap](backups.md#a-gap-in-the-archive), take a new backup"},
	{[]string{"pg_wal is nearly full, and its old WAL stays for now"},
		"This node needs disk space to stream, or to be promoted. Repair the archive: the agent then " +
			"[archives and removes the old WAL](backups.md#when-the-archive-has-filled-a-disk). " +
			"Remove nothing by hand"},
	{[]string{"the kept WAL file ... is removed without being archived"},
		"PostgreSQL has recycled the file because `wal_recycle` was turned on, or the file is left from another " +
			"cluster. If `pgsqlms status` reports a gap in the archive, take a new backup"},
	{[]string{"the replication slot for the archive could not be brought up to date"},
		"This standby may not keep the WAL that the archive lacks. If the line names `max_replication_slots`, raise " +
			"that setting on every node. The next monitors try again"},
	{[]string{"the WAL that this node has not archived is not kept"},
		"Repair the cause that the line names, such as a full disk. The standby's monitor tries again, and " +
			"`pgsqlms status` reports a gap if one results"},
	{[]string{"a restore from a backup before timeline ... may end at a skipped timeline number"},
		"The archive may lack [the history file of a skipped number](backups.md#skipped-timeline-numbers). Repair " +
			"the cause that the line names; the primary keeps trying"},
	{[]string{"the archive refuses ..."},
		"A new primary tries to archive the files that the old primary may have left unarchived. It is normal for " +
			"`archive_command` to refuse those that are already in the archive. But check that the archive's copy of " +
			"the last file named is complete: the old primary may have been lost while it was copying that file"},
	{[]string{"no replication slot is made"},
		"Slots need a limit: remove your `max_slot_wal_keep_size` or set it above 0, then reload. See " +
			"[Replication slots](operations.md#wal-for-absent-standbys)"},
	{[]string{"a replication slot keeps more WAL than there is room for, and is dropped"},
		"A standby or the archive has been away for too long. Bring it back: the standby is repaired, and the " +
			"primary still has what the archive lacks. See [Replication slots](operations.md#wal-for-absent-standbys)"},
	{[]string{"the replication slots of the cluster's nodes could not be brought up to date"},
		"The cause is at the end of the line. If it names `max_replication_slots`, raise that setting on every node. " +
			"The next monitors try again"},
	{[]string{"a synchronous standby outside the cluster does not flush each commit, and is disconnected so that it " +
		"restarts"},
		"Barman's receiver flushes each commit only if it was listed in `synchronous_standby_names` when it started. " +
			"Barman restarts the receiver within a minute. If you run `pg_receivewal` yourself, give it the option " +
			"`--synchronous`"},
	{[]string{"the permanent replication slots could not be brought up to date"},
		"The cause is at the end of the line. If it names `max_replication_slots`, raise that setting on every node. " +
			"If it says `already exists`, a logical slot has that name"},
	{[]string{"a subscription may still have synchronous_commit off, and lose rows in a failover"},
		"The agent could not read or change [a subscription](topologies.md#the-cluster-as-a-subscriber), and tries " +
			"again every 10 s. After a statement timeout, end the transaction that alters or drops a subscription"},
	{[]string{"the logical slots could not be prepared for a failover"},
		"The cause is at the end of the line. The next monitors try again; `pgsqlms check` says what is missing. See " +
			"[Logical slots](topologies.md#logical-replication)"},
	{[]string{"a standby streams by a replication slot that was invalidated, and keeps no WAL"},
		"The standby fell behind by more than `max_slot_wal_keep_size`, and has caught up from the archive. Nothing " +
			"to do: the standby gets a new slot within three minutes"},
	{[]string{"the primary refuses the slot of this standby, and primary_slot_name cannot be changed"},
		"Run `alter system reset primary_slot_name` on that node, and reload. The standby then streams without a slot"},
	{[]string{"the promotion scores could not be brought up to date"},
		"The scores, the promotion record or the managed `synchronous_standby_names` may be outdated. " +
			"The next monitor tries again. If the line names `synchronous_standby_names`, write that setting in a " +
			"simpler form. Otherwise check pacemaker-attrd and pacemaker-based"},
	{[]string{"no standby is left to acknowledge commits, and this primary runs without a synchronous standby"},
		"`sync=prefer` allows that, as does the default with two nodes. Bring a standby back, or wait for it to " +
			"catch up. See [what that means for your data](data-safety.md#prefer-or-strict)"},
	{[]string{"synchronous_standby_names is left as it is: the agent on ... does not know the parameter sync"},
		"If that node runs PAF, finish the migration. Otherwise check its monitors and pacemaker-attrd"},
	{[]string{"somebody else has changed ... from ... to ...: the agent manages this setting"},
		"An administrator or a configuration tool has overwritten the setting. The agent restores its own values of " +
			"`synchronous_standby_names` and `synchronized_standby_slots`, but leaves your value of " +
			"`primary_slot_name` alone. To choose the synchronous standbys yourself, use " +
			"[`sync_standbys`](reference.md#sync_standbys)"},
	{[]string{"this primary starts without a synchronous standby"},
		"The primary's `synchronous_standby_names` was empty and could not be changed. The next monitor tries again"},
	{[]string{"the WAL receiver fails with ..."},
		"That file is meant for another server, and the agent cannot change `primary_conninfo`. Move the file, " +
			"or see [TLS between the nodes](security.md#tls-between-the-nodes)"},
	{[]string{"... counts as absent"},
		"That node took no part in an election, or its vote was not understood. Its own log says why"},
	{[]string{"PostgreSQL (postmaster ...) runs but did not answer the monitor"},
		"The cause is at the end of the line. If it says `too many clients`, use a pool or raise `max_connections`. " +
			"If it names `pg_hba.conf`, that file needs a `local` rule with `peer` for `system_user`. If there was " +
			"no answer in time, check the load"},
	{[]string{"PostgreSQL is killed, and these end only when its storage answers"},
		"The killed processes wait for the storage (state D in `ps`), and can do no harm. See [The primary's storage " +
			"hangs](troubleshooting.md#the-primarys-storage-hangs)"},
	{[]string{"PostgreSQL (postmaster ...) refuses connections"},
		"Usually one of its processes crashed, and PostgreSQL recovers automatically. It may also be starting or " +
			"shutting down. Its log says why"},
	{[]string{
		"the WAL receiver was halted for a vote, and no process has woken it",
		"the WAL receiver goes on at the next monitor only",
	},
		"Nothing to do: a monitor wakes the WAL receiver. The process that would have woken it at once was killed or " +
			"could not be started"},
	{[]string{"this node has not caught up"},
		"This node was to be promoted, but could not fetch or replay the WAL that another standby holds. If no node " +
			"is promoted, `pgsqlms status` says what the election waits for. See [what a node needs to fetch " +
			"WAL](topologies.md#a-reporting-standby)"},
	{[]string{"...: the standby is started again, without restore_command"},
		"This node is to be promoted, but it accepts no connections, or has not replayed the WAL that it fetched, " +
			"for example because replay is paused. Nothing to do, unless its promotion fails"},
	{[]string{"the election goes by what was read last"},
		"The CIB did not answer in time, so a new ban or priority may not count in this election. Check " +
			"pacemaker-based"},
	{[]string{"primary_conninfo still leads to ..."},
		"The agent could not make this cascading standby stream from the primary again, and the next monitor tries " +
			"again. See whether `postgresql.auto.conf` can be written"},
	{[]string{"the WAL receiver cannot be woken"},
		"This standby receives nothing. Check for a `walreceiver` in state T (`ps`), and wake it with `kill -CONT`"},
	{[]string{"it cannot be noted for how long the WAL receiver is halted"},
		"`/run/resource-agents` is full or read-only: free disk space there. Until then, the node votes without " +
			"halting its WAL receiver. That matters only if the old primary still runs although it was reported as " +
			"fenced. The node's monitors may also have to read the promotion record from the system disk, and they " +
			"fail if that disk hangs"},
	{[]string{"this node has voted, and may acknowledge WAL to the old primary"},
		"The WAL receiver could not be halted. That matters only if the old primary still runs although it was " +
			"reported as fenced: check the fence device"},
	{[]string{"this node cannot follow the new primary, and does not connect to it"},
		"This node has diverged, or that could not be ruled out; the monitors check again. If `pgsqlms status` shows " +
			"it as diverged, [rejoin it](recovery.md#rejoin-a-diverged-node)"},
	{[]string{
		"the primary is asked whether this node can follow it, as the promotion record cannot be read",
		"it is not known before the start whether this node can follow the primary",
	},
		"The start goes on unless another check refuses it, and the monitors check again. Check pacemaker-based, and " +
			"whether the primary can be reached"},
	{[]string{"Pacemaker may try the same promotion again"},
		"The promotion was refused because a primary still sends WAL or answers, and a score could not be written. " +
			"Check pacemaker-attrd and the fence device"},
	{[]string{"PostgreSQL does not say how much WAL it holds, so its files are read"},
		"The node still votes. `pgsqlms check` says why PostgreSQL refuses the agent's connection"},
	{[]string{"PostgreSQL runs and refuses the agent's connection"},
		"A start or a demotion logs this, and does not fail because of it. `pgsqlms check` says how to repair the " +
			"connection"},
	{[]string{"Pacemaker may promote this node before it has replayed its WAL"},
		"This node could not vote, or a score could not be written. If the promotion fails, wait until `pgsqlms " +
			"status` shows that the replay is over, and then [clear the failures](recovery.md#clear-failures)"},
	{[]string{"the attribute manager of this node does not answer"},
		"Another node is promoted instead. If pacemaker-attrd, the attribute manager, still does not answer, restart " +
			"Pacemaker on this node. The constraint `pgsqlms-unheard-...` keeps this node from being promoted, and " +
			"is removed automatically, after 10 minutes at the latest"},
	{[]string{
		"Pacemaker may choose this node again, whose attribute manager does not answer",
		"a constraint still keeps the promoted role from this node",
	},
		"The constraint `pgsqlms-unheard-...` could not be written or removed: check pacemaker-based"},
	{[]string{"this node has not voted, and counts as absent in the election"},
		"After a crash, its vote could not be determined, stored or published: the line says why. The election waits " +
			"if it needs that vote"},
	{[]string{"the server that replays a diverged log cannot be ended"},
		"This node may have [diverged](recovery.md#rejoin-a-diverged-node). Stop its PostgreSQL by hand"},
	{[]string{"monitors without an answer cannot be counted"},
		"`/run/resource-agents` is full or read-only, and pacemaker-attrd does not answer. Until that is repaired, a " +
			"PostgreSQL that hangs is not noticed"},
	{[]string{"PostgreSQL's output goes to /dev/null"},
		"`/var/log/pgsqlms` cannot be written to. PostgreSQL runs, but the messages that it prints before it opens " +
			"its own log are lost"},
	{[]string{"PostgreSQL runs without a setting of its own service"},
		"The [OOM score or a limit](production.md#limits-of-the-operating-system) could not be read or set. A " +
			"container often lacks the capability `CAP_SYS_RESOURCE`, which a negative score and a higher hard limit " +
			"need. Otherwise repair the cause, then `pgsqlms restart NODE`"},
	{[]string{"PostgreSQL refuses the newest timeline"},
		"This standby has diverged, and runs only so that it can vote. When there is a primary again, it is stopped, " +
			"and needs `pgsqlms rejoin`"},
	{[]string{"removed pg_wal/..., with which PostgreSQL does not start"},
		"Nothing to do: this standby had fetched the history file of [a timeline that the cluster has " +
			"abandoned](reference-limits.md#if-fencing-reports-success-wrongly). PostgreSQL may fetch that file " +
			"again, together with the history file of the cluster's timeline"},
	{[]string{"the history file of an abandoned timeline cannot be removed"},
		"If the start fails with \"requested timeline ...\", [re-clone the node](recovery.md#re-clone-a-standby)"},
	{[]string{"the minimum recovery point in pg_control is left as it is"},
		"Nothing to do, unless [the start fails](troubleshooting.md#postgresql-does-not-start) with \"WAL contains " +
			"references to invalid pages\""},
	{[]string{"parameter ...: found ..., expected ..."},
		"Correct the parameter. `pgsqlms status` says what the agent does until then. Only a wrong path or " +
			"`system_user` keeps an instance from starting"},
	{[]string{"the instance in ... is not down after a shutdown of mode"},
		"An `archive_command`, a receiver or the storage held up the shutdown. If the instance was being stopped, " +
			"the agent continues with a faster shutdown mode. A demotion or a restart in place fails instead. If " +
			"this happens again, raise the timeout of `stop` or `demote`"},
	{[]string{"the shutdown of ... is held up by"},
		"PostgreSQL waits for the archive or for a receiver of WAL, and the agent ends that wait. Repair the archive " +
			"or the receiver that the line names. See [what this means for the archive](backups.md#a-slow-archive)"},
	{[]string{"the promotion of ... is held up by the checkpointer"},
		"Commits wait for standbys only when the checkpointer has applied `synchronous_standby_names`, and it was " +
			"busy. The agent restarts the standby, and then promotes it. If this recurs, check the speed of the disk"},
	{[]string{"a walsender from before the promotion may still run"},
		"It could acknowledge commits that its client lacks. The next monitor ends it. If the warning recurs, end " +
			"the process that the line names"},
	{[]string{"the WAL receiver is not halted yet"},
		"The standby's WAL ends within a record, so it needs the primary's history before it streams. The agent " +
			"tries again. If the standby does not stream, run `pgsqlms check` on this node"},
	{[]string{"the WAL in ... has a gap at the beginning of a timeline"},
		"The standby may have acknowledged commits that it cannot replay. It gets the missing WAL from the primary. " +
			"If there is no primary, the election waits for the last primary"},
	{[]string{"the promotion of ... is held up by restore_command"},
		"The archive does not answer. The standby is promoted with the WAL that it has"},
	{[]string{
		"writes wait for this standby, and it waits for restore_command",
		"the start of ... is held up by restore_command",
	},
		"The archive does not answer. The standby therefore runs without `restore_command`. If " +
			"[`pause_restore_command`](reference.md#pause_restore_command) is in effect, the standby uses the " +
			"command again a minute later, and otherwise after its next start"},
	{[]string{"restore_command cannot be paused on this node"},
		"Switchovers and failovers wait for the archive. The agent's path and the resource's name must have no " +
			"spaces, and no special characters of a shell"},
	{[]string{"the primary has removed WAL that this standby needs, and it runs without restore_command"},
		"The agent restarts the standby with `restore_command`, because the archive may have that WAL. Nothing to do " +
			"if the archive answers. If it does not, the agent tries again every ten minutes"},
	{[]string{"clients wait for the replay of ..., and readers hold it up"},
		"The agent has ended every session with an open transaction on this standby. Their clients can connect " +
			"again. See [readers on a standby](clients.md#readers-on-a-standby)"},
	{[]string{"the readers that hold up the replay of ... cannot be ended"},
		"Clients wait meanwhile, and the agent tries again. End the sessions on this standby yourself"},
	{[]string{"the promotion of ... is held up by archive_command"},
		"With `archive_mode=always`, PostgreSQL 19 and newer wait for `archive_command`. The agent ends the command, " +
			"and the file is archived later. Check that the archive answers"},
	{[]string{"the promotion of ... goes on: PostgreSQL"},
		"There is much WAL to replay. Clients cannot write until that is done; the monitors watch the promotion"},
	{[]string{"the candidate in ... cannot be asked, and is promoted by what its files tell"},
		"PostgreSQL does not let the agent in: check `pg_hba.conf`, the socket and the role of `system_user`"},
	{[]string{"the postmaster of ... was killed: PostgreSQL was started again where it was"},
		"Clients can write again. Find out what killed the postmaster: the kernel says so in its log if memory was " +
			"short"},
	{[]string{"the crashed primary is not started in place"},
		"The agent cannot prove that the crashed primary's WAL holds every commit, or that its commits will wait " +
			"for a standby. So an election chooses the next primary. If the WAL is damaged, check the disk. If a " +
			"standby refuses the connection, `pgsqlms check` says what `pg_hba.conf` lacks. If the line names the " +
			"release of PostgreSQL, install a current minor release"},
	{[]string{"the crashed primary could not be started in place"},
		"Pacemaker recovers it, or promotes another node. PostgreSQL's log says why it did not start"},
	{[]string{"the postmaster of ... was killed: a standby takes over"},
		"A failover is quicker than the replay of the WAL. If this node has diverged as a result, [rejoin " +
			"it](recovery.md#rejoin-a-diverged-node). `dmesg` shows whether memory was short"},
	{[]string{"the constraint ... could not be removed"},
		"This constraint keeps a crashed primary stopped during a failover. It expires by itself, and the next start " +
			"removes it. If the instance stays down, `pgsqlms check` prints the command that removes the constraint. " +
			"Check pacemaker-based"},
	{[]string{
		"the postmaster of ... was killed: Pacemaker is told",
		"the postmaster of ... was killed: the next monitor reports it",
	},
		"Pacemaker recovers the instance, or promotes another node. `dmesg` shows whether the kernel killed it for " +
			"lack of memory"},
	{[]string{"the postmaster of ... is gone, waiting for", "...: it is started once more"},
		"The postmaster has left processes behind, or died during its start. Usually it was killed: by the kernel " +
			"for lack of memory (`dmesg`), or by an administrator"},
	{[]string{"it cannot be proved that the shutdown was clean"},
		"The old primary is down, but `global/pg_control` could not be read: the line says why. Repair that, since " +
			"the next start needs the file"},
	{[]string{"...; the stop that follows goes on from there"},
		"The old primary did not shut down cleanly, and may come back diverged. Read PostgreSQL's log"},
	{[]string{"the old primary ... did not say where its WAL ends (is it run by PAF?)"},
		"If the old primary's node still runs PAF, finish the migration to pgsqlms. If both nodes run pgsqlms, check " +
			"pacemaker-attrd on the old primary's node, and read the log of its demotion"},
	{[]string{"does not stream: ...", "does not stream, though the primary would let it"},
		"[A standby does not stream](troubleshooting.md#a-standby-does-not-stream)"},
	{[]string{"it is not known whether this standby can follow the primary, as the promotion record cannot be read"},
		"The standby runs until the promotion record can be read, and a halted WAL receiver stays halted: check " +
			"pacemaker-based"},
	{[]string{
		"cannot tell the other nodes where the WAL ended",
		"the standby is up, and cannot tell the other nodes where the WAL ended",
		"the standby is up, and still replays what it had",
	},
		"An old primary logs this. A switchover may be cancelled, which loses nothing. Repair the cause that the " +
			"line names, wait until that node streams, and try again"},
	{[]string{"the note of where the WAL ended in an earlier demotion cannot be deleted"},
		"Check pacemaker-attrd. Before the next switchover `pgsqlms status` should find no problem"},
	{[]string{
		"cannot tell whether the standby in ... is being promoted, it is shut down",
		"the instance in ... is being promoted, it is shut down before it is a primary",
	},
		"Nothing to do: a promotion may have been interrupted, and PostgreSQL is shut down so that there is no " +
			"second primary"},
	{[]string{"Pacemaker may try this switchover again"},
		"This node has refused a promotion, and could not lower its score: check pacemaker-attrd. If you have moved " +
			"the primary with Pacemaker's own commands, remove their constraint with `crm_resource --clear -r " +
			"pgsqld-clone`"},
	{[]string{"Pacemaker may give the promoted role back until this primary's next monitor"},
		"A score could not be written. See with `pgsqlms status` which node is the primary, and check pacemaker-attrd"},
	{[]string{"the CIB does not show this node's promotion yet"},
		"The next monitor writes the promotion record. If this persists, check pacemaker-based"},
	{[]string{"this node has no link to the network of"},
		"Pacemaker avoids promoting this node until [the link](setup.md#when-the-network-fails) is back. Check the " +
			"interface, its cable and its switch: `ip -brief link`. If all nodes log this, check the address, too"},
	{[]string{"the virtual IP gets the prefix of its network"},
		"The virtual IP works, but its parameter `cidr_netmask` differs from the network's prefix, and is ignored. " +
			"Remove the parameter; Pacemaker then restarts the virtual IP: `pcs resource update pgsqld-ip " +
			"cidr_netmask=`"},
	{[]string{"after a failover, the clients of ... will not be reset"},
		"Load the kernel's module tcp_diag, or give the clients [timeouts](clients.md#timeouts)"},
	{[]string{"clients of the previous primary may wait for their own timeouts"},
		"If an application hangs, restart it. See [timeouts](clients.md#timeouts)"},
	{[]string{"the virtual IP may not be announced on"},
		"Clients may reach the new primary only when their ARP or neighbor cache expires. Repair the cause, or [use " +
			"IPaddr2](setup.md#the-virtual-ip)"},
	{[]string{"the old primary is not up as a standby"},
		"This follows a switchover. If the instance does not come up, Pacemaker restarts it. PostgreSQL's log says " +
			"why"},
	{[]string{
		"it is not known whether a node should be promoted",
		"it is not known whether this node should be promoted first",
	},
		"A standby without a primary logs this, and its monitors ask again. If this persists, check pacemaker-based " +
			"and pacemaker-attrd"},
	{[]string{"the WAL receiver cannot be started again"},
		"PostgreSQL tries again automatically after `wal_retrieve_retry_interval`. If this persists, read its log"},
	{[]string{"this node's promotion score cannot be taken away"},
		"A diverged standby or a replaced primary logs this, and is stopped anyway. Check pacemaker-attrd"},
	{[]string{"the node's status cannot be shown (...)"},
		"The text in parentheses is the problem that the agent wanted to report. If the parentheses are empty, the " +
			"agent wanted to report that a problem has ended. `crm_mon -A` and `pgsqlms status` may show an outdated " +
			"status. Check pacemaker-attrd"},
	{[]string{"removed a postmaster.pid in ... whose postmaster is gone"},
		"Nothing to do: the file was left by a crash or a reboot"},
	{[]string{"nothing runs on ..., which was not shut down"},
		"A probe logs this after a crash or a fencing. Nothing to do: the next start replays the WAL"},
	{[]string{"postmaster.pid is left as it is"},
		"PostgreSQL may refuse to start, and says why in its log"},
	{[]string{"notification ...: ..."},
		"A step before or after a start, stop, promotion or demotion has failed, such as the vote, the checkpoint or " +
			"a change of `synchronous_standby_names`. The cause follows the colon. Pacemaker carries on regardless"},
	{[]string{"alert: the promotion record does not tell of the", "alert: ...; using ..."},
		"[The hook](hooks.md) still runs. After the first message, the hook is not " +
			"told the timeline and LSN. After the second, `hook_timeout` has a wrong value, and its default applies"},
	{[]string{"this primary has stopped serving at its virtual IPs", "a virtual IP is left to Pacemaker"},
		"The node is cut off from the others, and has reset its clients' connections; see " +
			"[the lease](fencing.md#the-lease). If it returns in time, Pacemaker starts the addresses again"},
	{[]string{"promoted by hand: no node was asked whether it holds more WAL"},
		"`crm_resource --force-promote` was used. Commits that only another node held are lost. Run `pgsqlms status` " +
			"before clients connect"},
}
