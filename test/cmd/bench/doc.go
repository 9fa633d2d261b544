// Command bench compares what keeps PostgreSQL available, in the lab: what a switchover, a crash of the primary's
// PostgreSQL and the loss of the primary's node cost a client, idle and under load, where the time goes, and what a
// healthy monitor costs the machine. The same work done by hand is the floor. docs/performance.md has what came out.
//
// # How to run it
//
// A figure taken while the machine does something else is worth nothing; on two CPUs that goes for a build, too. All
// results are on standard output as Markdown, progress on standard error.
//
//   - make bench: the light five (idle, monitor, switchover, kill-pg, kill-node) for all systems and the floor, and the
//     repairs, three turns; no turn begins after 90 min (-for); about an hour, and 18 GB of disk
//   - bin/bench -suite testing -published bin/pgsqlms: all figures of docs/performance.md, and the targets; 3 h, 18
//     GB of disk. Run it in the source tree, after make packages. With -what and -settings it measures only some. The
//     rows on hosts run the release that PGSQLMS_SUITE names, whatever -suite says
//   - bin/bench -what switchover -cpu 25 -n 1 -repeat 6 -swap -agents old,new: what a change gains; a minute for the
//     cluster, and one for each file. The spread is the distance between the extremes, as a share of the median
//   - bin/bench -what repairs -agents bin/pgsqlms,patroni: only the repairs, at 0.5 and 5 GB (-repair-mb)
//   - bin/bench -what heavy -n 3 -for 2h: switchover-load, kill-pg-dirty, kill-node-clean, kill-node-dirty,
//     kill-node-backlog; 100 min, 10 GB of disk, 13 GB of memory (-dirty-mb scales both)
//   - bin/bench -what light -settings equal -n 3: once more with detection made equal; 40 min
//   - bin/bench -what instances -n 1 -agents bin/pgsqlms,paf: 1, 5, 10, 20 instances on one node; 12 min
//
// -json FILE saves every single figure, -markdown FILE what is printed, -svg FILE a plot of switchover, kill-pg and
// kill-node for this agent, PAF and Patroni, -logs DIR the nodes' logs of every turn. All are written anew after each
// figure, in one step: a run that is stopped leaves what it has. make bench gives all four, below OUT, a new directory
// in bench-out unless it is named; with BENCHFLAGS it gives flags on.
//
// # On slower machines
//
// -cpu 100,50,25 plays everything with all of the machine's processors, with half and with a quarter of them, for all
// nodes together, from the writing before a fault until the gap's end. What prepares a fault, the client and the lab
// have all. The names in the report end with the share, and so does the system that each is compared with.
//
// FILE:NAME=VALUE among the agents is that file with a parameter set, as in bin/pgsqlms:after_crash=recover.
//
// # A production cluster
//
// With -settings production, which gives the headline of -published, all systems archive with pgBackRest, in a
// repository that the nodes share. From right before a fault until a client writes again, each call of archive_command
// and restore_command takes a second longer, like one that logs in to a backup machine. Before each fault, 300 MB of
// buffers (-load-mb) are dirty on all nodes, and pgbench runs 200 transactions a second beside the client that is
// measured. pgbench ends at the fault, so the new primary has only that client. The archiver has no backlog when the
// delay begins. Only the light figures and those on hosts are measured so, and kill-pg replays the WAL of that load.
//
// -settings loaded is the same without any archive. Both have the token that init chooses for virtual machines, 3 s.
//
// -what archives shows what the archive alone costs, without load. That cluster's commands take every file and find
// none. They answer at once in switchover and kill-node, after a second in the forms that end with slow-archive, and
// never in those that end with hung-archive.
//
// # Turns
//
// One turn brings a fresh three-node cluster up with one system, does each thing that is asked for once, gentle ones
// first, and takes it down. What ends badly, because the cluster was not whole again, say, ends that cluster: what is
// left of the turn gets a fresh one. The systems take turns: A B C A B C. So
//
//   - a slow minute of the machine hits all,
//   - every figure comes from a cluster with the same past: nothing that one agent leaves behind (scores that live for
//     ever, private attributes) is there when the other one is measured, which swapping the file in one running
//     cluster would not give,
//   - only one cluster is up at a time, so nobody else's monitors run while something is measured.
//
// -repeat gives up some of that for time: it plays several rounds on each cluster. The light things also use one
// cluster for all shares of -cpu and, with -swap, for all files, one after the other. Do not swap files whose init
// makes different clusters.
//
// The heavy things have a cluster of their own in each turn, with larger buffers and without any checkpoint that no
// agent asks for.
//
// # Settings
//
// Each system is measured with what its own documentation recommends for a quick failover. The settings are printed
// beside the figures: the cluster's, corosync's token and consensus as in effect, and what a standby's PostgreSQL has,
// whoever wrote its configuration. Where clusters differ, as with the heavy ones' shared_buffers, all values are.
//
//   - This agent: the cluster that pgsqlms init and join make, with their defaults: monitors every second on the
//     primary and every two on standbys, synchronous replication, slots and the repair. PAF has the lab's manual setup,
//     and as operations those of its documentation, monitors every 15 and 16 s. Corosync's token is 1 s, as in the
//     manual setup, for all that run under Pacemaker.
//   - ocf:heartbeat:pgsql: monitors every 3 and 4 s, the first failure moves the primary. restart_on_promote, which
//     the wiki page sets, is left at its default: the meta-data says that it makes a failover slower.
//   - Patroni: ttl 20, loop_wait 1, retry_timeout 3, the least that its documentation has. It restarts a crashed
//     primary, as it does by default.
//
// With -settings equal, all notice a failure at the same time: monitors run as often as this agent's (loop_wait 1),
// with each agent's own operations and time-outs besides, and a lost node is waited for as long as -detection says, 5 s
// by default. That is the leader key's ttl for Patroni, with retry_timeout as large as its rule (loop_wait + 2
// retry_timeout at most ttl) allows; under Pacemaker it is corosync's token together with its consensus. Patroni's
// later documentation has 20 s as the least ttl; 3.0.2 takes what it is given, and etcd grants leases from 2 s on.
// Those of later Debian releases do not, so -suite trixie needs -detection 20s. Patroni renews the key every loop_wait,
// so what it really waits is between the ttl less a second and the ttl.
//
// Patroni has no address of its own, so its clients connect to HAProxy, which ends the sessions of a server that is no
// longer the primary. HAProxy checks every second, three times as often as in Patroni's example (test/lab/proxy.go).
//
// Two things differ by design, and are left as each system has them. ANY 1 of this agent and PAF holds from the first
// write after a promotion: it waits for a standby to come back. Patroni and ocf:heartbeat:pgsql name one synchronous
// standby themselves, and take writes without any until they have found one. And Patroni does not fence.
//
// # The floor
//
// hand is a switchover done by the lab itself with nothing between: a checkpoint while writes go on, then pg_ctl stop,
// start as a standby, promote on the other node, and the address moved with ip address. The ratio to it stands beside
// each figure. pg_ctl looks every 100 ms, so even less is possible.
//
// # The application's downtime
//
// This is the headline. Twenty connections with a driver's default settings (writer.Crowd) each have a query in flight
// most of the time. The figure is the longest time in which one of them had no row acknowledged. A connection hangs if
// it does not write within 20 s after the cluster is whole again; such a sample has no figure, and counts as failed.
//
// -what applications measures this agent alone, without load:
//
//   - kill-node-1000: kill-node with 1,000 connections, whose queries take a second each
//   - kill-node-pgbouncer: kill-node with the connections behind a PgBouncer that has its default settings
//   - switchover-pgbouncer, restart-pgbouncer: those commands without a flag, behind a PgBouncer in transaction mode
//     that pgsqlms config pool has named. The errors are counted
//
// # The write gap
//
// The write gap shows when the cluster could first be written to, and is what the budgets and the split are about.
//
// A client in a namespace beside the nodes writes one row every 5 ms through the VIP (test/writer), connection and
// statement time-outs 300 ms each, reconnecting at once, at most every 10 ms. While an attempt to connect hangs another
// one is begun every 20 ms, and the first that comes through is taken: one that was begun while the VIP was nowhere
// does not notice that it is back. The gap is the longest time between two successive acknowledgements that ends after
// the fault. Nothing asks the cluster anything until a row written after the fault was acknowledged. Afterwards each
// acknowledged id is looked for in the table: the ones that are not there are lost. A commit that was answered with a
// warning, because its wait for synchronous replication was canceled, counts as in doubt, not as acknowledged.
//
// One part of every gap is neither the agent's nor Pacemaker's: the first row is acknowledged only when a standby
// streams from the new primary. It asks again every wal_retrieve_retry_interval, 200 ms in the lab.
//
// Replication is synchronous (ANY 1) unless -sync=false is given. Corosync's token is 1 s.
//
//   - switchover: pgsqlms switchover to the standby that scores best. PAF: crm_resource --move --promoted, whose
//     constraint is taken back once all is quiet. Patroni: POST /switchover; ocf:heartbeat:pgsql: a ban of the role,
//     since no preference wins against its stickiness
//   - kill-pg: SIGKILL to the primary's postmaster and its children, after 50 MB of writes. It may wait for the next
//     monitor: the turns put the fault at evenly spread phases of its interval, the same for every system
//   - kill-node: the primary's link goes down, then all its processes are killed; fencing confirms it and boots it
//     again. With PAF, and where nobody fences, the lab gives the power back once another node writes
//   - kill-node-watchdog: the primary's host and its BMC lose power. The hosts boot systemd, run sbd, and are set up by
//     the text of docs/quickstart.md (test/pages) for virtual machines, whatever -suite and -sync say. Like the next
//     two, it is compared with Patroni's kill-node
//   - kill-node-bmc: the primary's host dies, and its BMC answers. The hosts have the quick start's settings for
//     physical machines, and docs/fencing.md has made IPMI the first level
//   - kill-node-ipmi: there the BMC loses power too, so IPMI has to time out. A monitor of the device is made to fall
//     into each failover
//   - stop-node: the primary's node stops Pacemaker and corosync cleanly, as for a reboot, on a fresh cluster. It is
//     noted whether that node was the DC
//   - switchover-load: a switchover while the cluster has the load of -settings production, but no archive
//   - kill-pg-dirty: kill-pg with 3 GB of WAL to replay (-replay-mb)
//   - kill-node-clean: kill-node in the same cluster as the next, with the same data in its buffers, all of it written
//     to disk: what the next is compared with
//   - kill-node-dirty: kill-node with 2 GB of dirty buffers on every node (-dirty-mb), counted with pg_buffercache
//   - kill-node-backlog: kill-node with 512 MB of WAL that the standbys have received and not replayed (-backlog-mb):
//     their replay was paused, and goes on right before the fault
//
// After what makes gigabytes dirty the cluster has to be whole again, with the same primary, or nothing is measured.
//
// A backlog cannot stay paused until the promotion, though PostgreSQL from 13 on ends a pause then. A standby whose
// replay is paused does not look for another primary, so that with ANY 1 nobody could write until somebody resumed it.
// So much of the backlog is replayed while the failure is being noticed, as it would be anywhere. What is left when the
// fault comes is printed for each standby. Patroni resumes a paused replay by itself in every loop: while the backlog
// is made it is in its maintenance mode, and has left that on all nodes before the fault, which gives its standbys up
// to about a loop_wait more to replay.
//
// Of a lost node's gap, much is not the agent's. Corosync takes a dead node out of the membership when its token and
// then its consensus time-out have run out; with three nodes its token in effect is 650 ms more than the configured
// one, and the consensus 1.2 times that: 1.65 s and 1.98 s. With equal settings the bench sets token_coefficient: 0, so
// that the token is the configured one. Then Pacemaker's coordinator sleeps a second: it takes the lost
// node's attributes out of the CIB, and while that is under way it does not ask its scheduler but waits, in whole
// seconds (do_pe_invoke_callback of controld_schedulerd.c, "other peer updates still pending", sleep(1), in 2.1). When
// the lost node was the coordinator itself, the others elect one instead, which takes about as long; under Patroni it
// is etcd's leader. Which node that is, is chance: it is noted for each fault, and the medians are printed for both
// cases. Then the cluster asks for the fencing and waits for its confirmation. The bench takes these instants from
// Pacemaker's log, and prints the rest of the gap, which is to be at most 0.7 s.
//
// With the flag -json everything is saved: every single figure, and for each gap what the client saw in it, attempt by
// attempt.
//
// # Where a gap goes
//
// Every moment of a gap is put down to one part, so that the parts add up. They are read from Pacemaker's log (when an
// operation was asked for, when its result came) and PostgreSQL's (from "shutdown request" to "shut down", from
// "starting" to "ready", from "promote request" to "ready to accept connections"), over all nodes; where several things
// were under way at once, the first in this table counts.
//
//   - client: nothing more that counts: the address was there, and the client was not through yet, or its row was
//     being written
//   - standby: the client had sent its row, and no standby had begun to stream from the new primary (START_REPLICATION
//     in its log)
//   - promote, stop, start: PostgreSQL's own
//   - VIP: the address's start; its stop only where nothing else was under way
//   - agent: the rest of the agent's operations
//   - notify: notifications
//   - fencing: it was asked for and not yet confirmed
//   - detection: nobody had begun anything
//   - cluster: nothing, in between: Pacemaker's own work. By hand: the lab's
//
// Beside the parts stands how many transitions Pacemaker calculated from the fault until the gap's end: one more is
// another look at everything, and often another round of notifications. The rounds are the notifications of the node
// that had most.
//
// Pacemaker's log has milliseconds; an agent's first and last milliseconds count as agent, the time that Pacemaker
// needs to start it too. Patroni has only PostgreSQL's part.
//
// A primary's node that is killed under load may die with WAL on its disk that no standby had received. It cannot
// follow the new primary then, whatever the agent. The bench rebuilds it with pg_basebackup, the demo with pgsqlms
// rejoin, and both say so.
//
// # The monitor
//
// Inside of a node, the agent is run as Pacemaker runs it: with the environment of a recurring monitor that Pacemaker
// really ran there. To get at it a wrapper stands in the agent's place until the next monitor, keeps
// /proc/self/environ, and is taken away again. CPU is user and system time of the agent and all its children, wall the
// time from exec to exit, peak memory the largest resident size of any one of its processes, and processes forked those
// that it and its descendants made; these two are taken with ptrace in one run more. What the kernel says of an ended
// child's peak has that of whoever started it in it, so the peak is read (VmHWM) when a process is about to end.
//
// -what idle reads from the cgroup of the primary's node what all of it uses in 10 s without a client: PostgreSQL, and
// Pacemaker, Corosync and the agents, or Patroni and etcd. -cpu does not limit it.
//
// -what pgbench has four clients run 3,000 transactions each, as fast as they can. The nodes share the CPUs, so all
// that their cluster software uses is missing to PostgreSQL.
//
// -what instances runs 1 to 20 primaries on one node under Pacemaker, first without monitors and then with one every
// second for each, and reads from the node's cgroup what CPU time all of it used in 20 s. The difference is what
// monitoring costs, Pacemaker's and PostgreSQL's share included.
//
// # Repairs
//
// -what repair measures the time until all nodes stream again after a lost primary that has diverged. This agent has
// the defaults of init, and Patroni has use_pg_rewind. -what rejoin measures pgsqlms rejoin --in-place
// beside its floor. -what repairs is both. They are played only with all processors.
//
// Each loss is the same. After a checkpoint on all nodes, pgbench runs for 10 s. It leaves dirty buffers, so the
// successor's first checkpoint, which pg_rewind needs, takes minutes unless it is hastened. Then the primary's cable is
// pulled, it commits 1000 rows locally, and it loses its power. It gets the power back as soon as its successor has
// committed 1000 other rows.
//
//   - by itself: the clock starts with the power, so the start of Pacemaker, or of Patroni and etcd, counts. The time
//     from the loss is printed, too; it compares only with -settings equal
//   - rejoin --in-place: repair is off. The clock starts with the command, once the agent has refused to start the
//     node, and runs at least until the command ends
//   - pg_rewind by hand: the node boots without Pacemaker. The clock covers a checkpoint on the primary, pg_rewind with
//     its crash recovery, and pg_ctl start
//
// The clock stops when the primary streams to all nodes, and the old primary shows its successor's rows in place of its
// own. A file of the big table must be untouched then: otherwise the data were copied, and the turn fails. The extra
// disk space is what the data directory has grown by, and the most that was added beside it; the bench looks every 200
// ms.
//
// pg_rewind copies all of the primary's pg_wal. Each system keeps what it does by default, and that size is printed.
//
// Filling a database takes longer than repairing it. So the systems do not take turns here: each gets one cluster,
// after the last turn, which grows from size to size and plays all turns at each. The big table has one row on each
// page.
//
// # Large databases
//
// -what large times the commands on a database of 5 GB (-large-mb), and on one of 300,000 files (-large-files), which
// are those of empty tables. Each gets a cluster of its own, on which the repair is off, for all turns.
//
//   - join gives an emptied standby its data, and ends when that streams. pg_basebackup alone does the copy before
//   - rejoin repairs a primary that was lost as for the repairs, in place and beside the old data. pg_rewind alone
//     includes the primary's checkpoint and the crash recovery
//   - the other commands run on the primary's node
//
// join and rejoin --in-place may take 1.2 times as long as the program alone, plus five seconds.
//
// # Targets and budgets
//
// The targets (targets.go) are what a user of the manual is to get, mostly beside Patroni. -published judges only
// those.
//
// What this agent may cost is judged from the figures, with the recommended settings, where it was measured:
// a healthy monitor at most 1/20 of PAF's CPU, no forked process, less than 25 MB; one every second less than 1 % of a
// core; a switchover below 1.4 times the floor and 0.3 of PAF's; a killed postmaster below 0.2 of PAF's, acted on
// within 50 ms (detection, in the split: until the new postmaster logs), and at most the crash recovery (start) and 1.5
// s; a lost node below 0.6 of PAF's, and at most corosync's token and consensus, the fencing and 0.7 s, of which at
// most 0.5 s follow the fencing's answer; dirty buffers 1 s more than clean ones; a primary's monitors below 0.1 of the
// CPU that PAF's take, each at its own interval (from -what instances); a rejoin takes at most 1.5 times its floor, and
// no repair puts more than two WAL segments beside the data. Ratios are of medians; what each fault has to keep is
// judged by the worst one.
package main
