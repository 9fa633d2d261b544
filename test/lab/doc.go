// Package lab runs a real Pacemaker cluster on this one machine: N nodes with
// their own corosync, pacemakerd and PostgreSQL, a switch between them, a
// client beside them, and a power switch that really kills a node.
//
// A node is a set of namespaces (network, mount, pid, uts, ipc) over a Debian
// tree that the lab makes with debootstrap and keeps in a cache. Nothing is
// installed on the host, no service of the host is touched, and every path the
// lab writes to is its own. Root is needed.
//
// # Use from a test or a program
//
// The program is its own helper: the same executable is the init of a node,
// the power switch outside of the nodes, and the fence agent inside of them.
// So the first statement of main, or of TestMain, is
//
//	lab.Hook()
//
// and the executable must be static (CGO_ENABLED=0), because it also runs in
// nodes of other Debian releases. Then:
//
//	l, err := lab.Up(ctx, lab.Config{Agent: "/path/to/pgsqlms", Sync: true}, nil)
//	if err != nil { ... }            // Up has cleaned up behind itself
//	defer l.Down(context.Background())
//	p, err := l.Primary(ctx)         // "n1"
//	err = l.KillNode(ctx, p)         // power loss
//	err = l.WaitReady(ctx)
//
// Up returns when the cluster is ready in the sense of WaitReady, unless
// Config.NoResources, Config.StandbyOf or Config.Systemd is set. Open finds a lab that is already up by its name,
// so that the command line and a program can look at the same one.
//
// # Finding one's way
//
//   - config.go: what can be chosen, and its defaults
//   - up.go, down.go, lab.go: the life of a lab
//   - made.go: the cluster that "pgsqlms init" and "join" make (Config.Init)
//   - disk.go, volume.go: file systems that lose writes with the power (Config.Disks), or hang
//   - client.go: pgbench and the like on the client; clientnet.go: a network of its own for the virtual IP
//     (Config.ClientNetwork)
//   - exec.go, files.go, dial.go: run commands in a node, read and write its
//     files, connect from a node or from the client
//   - faults.go: power, cables, freezing, killing processes, packet filters
//   - status.go, ready.go: what the cluster looks like
//   - system.go: what differs between the systems that keep PostgreSQL up;
//     pacemaker.go, shellagent.go, patroni.go: each of them
//   - proxy.go: HAProxy and PgBouncer, on a machine between the client and the nodes
//   - tree.go, sandbox.go: the Debian tree, and one throw-away root of it
//   - hosts.go, host*.go, bmc.go, watchdog.go: nodes that boot systemd (Config.Systemd);
//     guest.go: those of them that boot Debian's kernel in QEMU (Config.Guests);
//     terminal.go: a command on a terminal, with answers to its prompts
//   - powerd*.go, init.go, fenceagent.go, measure.go: the helpers that Hook runs
//
// # How it is made
//
// The tree is made by debootstrap and the packages, with the host's own mirror
// and apt settings where the host is a Debian, in a temporary directory that is
// renamed when it is complete. Its name has a hash of the package list. Nobody
// writes to it afterwards.
//
// A node has a network namespace with a cable to a bridge in a namespace of its
// own; the tree as the lower and the node's directory as the upper layer of an
// overlay; and a cgroup. Killing its process 1, which is the lab's own program,
// kills the node. /run, /tmp and /dev/shm are in memory and do not survive a
// power loss.
//
// The power switch is one process outside of the nodes, with a socket that each
// node sees. Off means: switch port down, so that no FIN or RST gets out; SIGKILL
// to everything in the node's cgroup; shut its disks down; thaw it if it is frozen; wait until it is
// empty; remove the network namespace. Only then it answers. After a reboot the
// node has its power back 3 s later.
//
// The cluster begins with corosync's full membership, and with all resources and
// constraints in one replacement of the CIB, so that the first transition knows
// all of them. n1 was a primary and the others standbys when they were last shut
// down; the agent has to find that out.
//
// With Config.Systemd, process 1 makes the same root and then becomes systemd, in
// a cgroup namespace and without the capabilities that reach the shared kernel.
// The client is such a host too, and each BMC a machine with the lab's own init.
//
// Down goes by the lab's name alone: it kills what is in the lab's cgroups, which
// no other process can be in. It remembers no pid, so it cannot kill the wrong one.
//
// docs/dev/lab.md describes the same for people who only use the command line.
package lab
