// Command pgsqlms is the resource agent ocf:heartbeat:pgsqlms. Pacemaker runs it with an action as its only argument,
// and everything else in the environment. An administrator runs the same program with a command, such as status. Under
// the name pgsqlms-ip, it is the agent of a virtual IP, and as fence_pgsqlms a fence agent.
//
//go:debug fips140=off
package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"pgsqlms/internal/agent"
	"pgsqlms/internal/commands"
	"pgsqlms/internal/commands/alert"
	"pgsqlms/internal/commands/leasing"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/virtualip"
	"pgsqlms/metadata"
)

func main() {
	if filepath.Base(os.Args[0]) == metadata.AddressAgent {
		os.Exit(runAddressAgent())
	}
	names.Default.Books = recordfile.AddressBook(os.Environ(), "*")
	cluster := crm.New(os.Getenv("HA_SBIN_DIR"), os.Environ())
	names.Default.Links = cluster.LinkReader()
	switch {
	case filepath.Base(os.Args[0]) == crm.LeaseAgent:
		os.Exit(leasing.FenceAgent(context.Background(), cluster, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
	case len(os.Args) == 2 && os.Args[1] == string(background.HoldLease):
		holdLease(cluster)
	default:
		os.Exit(run(os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
	}
}

func holdLease(cluster *crm.Cluster) {
	req := ocf.ParseRequest(os.Args[1:], os.Environ(), time.Now())
	log := ocf.NewLogger(metadata.Name, req.Instance, os.Environ(), os.Stderr, false)
	defer log.Close()
	ctx, _, stop := interruptible()
	defer stop()
	leasing.Hold(ctx, cluster, req, os.Environ(), log)
}

func runAddressAgent() int {
	req := ocf.ParseRequest(os.Args[1:], os.Environ(), time.Now())
	log := ocf.NewLogger(metadata.AddressAgent, req.Instance, os.Environ(), os.Stderr, isTerminal(os.Stderr))
	defer log.Close()
	return int(virtualip.Agent{
		Req: req, Log: log, Stdout: os.Stdout, Stderr: os.Stderr, Version: version(), Environ: os.Environ(),
		Cluster: crm.New(os.Getenv("HA_SBIN_DIR"), os.Environ()),
	}.Run(context.Background()))
}

func run(args, environ []string, stdout, stderr io.Writer) int {
	if code, asked := agent.RunHook(args, stderr); asked {
		return code
	}
	if alert.IsAlert(args, environ) {
		args = alert.Arguments()
	}
	if commands.Knows(args) || commands.Mistyped(args, environ) {
		return runCommand(args, environ, stdout, stderr)
	}
	return int(agent.Run(context.Background(), agent.Process{
		Args: args, Environ: environ, Stdout: stdout, Stderr: stderr,
		Terminal: isTerminal(stderr), Started: started(time.Now()), Version: version(),
	}))
}

// runCommand runs a command until it ends, or until Ctrl-C, Ctrl-\ or the loss of its terminal.
func runCommand(args, environ []string, stdout, stderr io.Writer) int {
	ctx, again, stop := interruptible()
	defer stop()
	columns, rows := terminalSize(stdout)
	return int(commands.Run(ctx, cli.Process{
		Args: args, Environ: environ, Stdin: os.Stdin, Stdout: stdout, Stderr: stderr, Again: again,
		Asks: isTerminal(os.Stdin), Terminal: isTerminal(stdout), Columns: columns, Rows: rows, Version: version(),
		ShowStatus: agent.StatusWriter(environ),
	}))
}

// interruptible returns a context that the first termination signal cancels, and a channel that the second one closes.
// After the first, a command still finishes what it must not leave half done, and may be blocked in a system call. The
// third signal has its default effect. SIGHUP never counts as the second, because a lost terminal sends it more than
// once (from the kernel and from the shell).
func interruptible() (ctx context.Context, again <-chan struct{}, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGHUP)
	twice := make(chan struct{})
	go func() {
		defer cancel()
		if _, asked := <-signals; !asked {
			return
		}
		cancel()
		for s := range signals {
			if s != syscall.SIGHUP {
				signal.Reset(os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
				close(twice)
				return
			}
		}
	}()
	return ctx, twice, func() {
		signal.Stop(signals)
		close(signals)
	}
}
