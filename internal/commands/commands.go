package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/alert"
	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/config"
	"pgsqlms/internal/commands/drill"
	"pgsqlms/internal/commands/explain"
	"pgsqlms/internal/commands/failover"
	"pgsqlms/internal/commands/http"
	"pgsqlms/internal/commands/rejoin"
	"pgsqlms/internal/commands/remove"
	"pgsqlms/internal/commands/report"
	"pgsqlms/internal/commands/restart"
	"pgsqlms/internal/commands/setup/setupcmd"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/site"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// exitMeanings describe the exit codes in --help and the manual page.
var exitMeanings = []metadata.CommandExit{
	{Code: int(cli.ExitWell), Meaning: "the command has done its work, or has found no problem; there may still be " +
		"notices or warnings"},
	{Code: int(cli.ExitWrong), Meaning: "something is wrong, and the output says what"},
	{Code: int(cli.ExitUsage), Meaning: "the command line is not understood, and nothing was done"},
	{Code: int(cli.ExitUnknown),
		Meaning: "the command could not get the facts that it needs, or could not do its work; the output or " +
			"standard error says why"},
}

// commands returns the commands for users, in the order in which they are listed.
func commands() []cli.Command {
	return []cli.Command{
		setupcmd.InitCommand(),
		setupcmd.JoinCommand(),
		status.Command(),
		check.Command(),
		explain.HistoryCommand(),
		explain.Command(),
		switchover.Command(),
		failover.Command(),
		drill.Command(),
		restart.Command(),
		config.Command(),
		rejoin.Command(),
		setupcmd.AdoptCommand(),
		site.Command(),
		remove.Command(),
		setupcmd.LeaveCommand(),
		report.Command(Run),
		http.Command(),
		alert.Command(),
	}
}

// helpWords are the arguments that print the help.
var helpWords = []string{"help", "--help", "-h"}

// versionWords are the arguments that print the version.
var versionWords = []string{"version", "--version", "-V"}

// Knows reports whether the arguments name a command of this package rather than an action of the resource agent.
func Knows(args []string) bool {
	if len(args) == 0 || slices.Contains(metadata.MethodNames(), args[0]) {
		// so that no monitor builds the table of commands
		return false
	}
	_, known := find(args[0])
	return known || slices.Contains(helpWords, args[0]) || slices.Contains(versionWords, args[0]) ||
		slices.Contains(completionWords, args[0])
}

// Mistyped reports whether a user has given no argument, or one that is neither a command nor an action. Any caller of
// a resource agent sets an OCF variable.
func Mistyped(args, env []string) bool {
	if slices.ContainsFunc(env, func(kv string) bool { return strings.HasPrefix(kv, "OCF_") }) {
		return false
	}
	return len(args) == 0 || !Knows(args) && !slices.Contains(metadata.MethodNames(), args[0])
}

func find(name string) (cli.Command, bool) {
	all := append(commands(), poolpause.Command(), http.SourceCommand(), rejoin.RepairCommand(setupcmd.Rebuild))
	n := slices.IndexFunc(all, func(c cli.Command) bool { return c.Name == name })
	if n < 0 {
		return cli.Command{}, false
	}
	return all[n], true
}

// Run runs the command that p names and returns its exit code. It returns soon after ctx ends, and within seconds of
// p.Again in any case.
func Run(ctx context.Context, p cli.Process) cli.ExitCode {
	if !Knows(p.Args) {
		found := "no command"
		if len(p.Args) > 0 {
			found = fmt.Sprintf("unknown command %q", console.Clean(p.Args[0]))
		}
		fmt.Fprintf(p.Stderr, "pgsqlms: %s, expected one of %s; to do: pgsqlms --help\n", found, names(commands()))
		return cli.ExitUsage
	}
	if slices.Contains(helpWords, p.Args[0]) {
		return help(p)
	}
	if slices.Contains(versionWords, p.Args[0]) {
		fmt.Fprintf(p.Stdout, "pgsqlms %s\n", p.Version)
		return cli.ExitWell
	}
	if slices.Contains(completionWords, p.Args[0]) {
		return complete(ctx, p)
	}
	cmd, _ := find(p.Args[0])
	c, err := parse(cmd, p)
	switch {
	case err != nil:
		return c.Usage(err)
	case c.Run == nil: // the help was printed
		return cli.ExitWell
	case c.Patience < 0 || c.Patience > maxPatience:
		return c.Usage(cli.Usagef("--query-timeout: found %s, expected a time up to %s, as in 20s", c.Patience,
			console.Duration(maxPatience)))
	}
	ctx = runner.WithMaxTimeout(ctx, c.Patience)
	c.Remedies = remediesOf(ctx, c)
	return c.RunAction(ctx, c.Name, c.Run)
}

// maxPatience limits --query-timeout.
const maxPatience = time.Hour
