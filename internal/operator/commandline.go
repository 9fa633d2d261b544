package operator

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// program is the first word of every command line.
const program = "pgsqlms"

func newCall(p Process) *call {
	return &call{Process: p, output: outputText, now: time.Now, uid: os.Geteuid}
}

// parse reads a command line that begins with the name of cmd. Flags may come before or after the other arguments. If the line
// asks for help, parse prints it and returns a call without an action.
func parse(cmd subcommand, p Process) (*call, error) {
	c := newCall(p)
	c.name = cmd.name
	root := c.tree(cmd)
	found, words, err := root.Find(p.Args)
	if err != nil {
		return c, err
	}
	c.name, c.flags = pathOf(found), found.Flags()
	root.SetArgs(append(strings.Fields(c.name), respell(c.flags, words)...))
	return c, root.Execute()
}

// tree returns the commands as cobra knows them. Executing it only fills in c: Run prints errors and starts the action.
//
// No template of cobra is set, because text/template would keep the linker from dropping unused methods.
func (c *call) tree(all ...subcommand) *cobra.Command {
	root := &cobra.Command{Use: program, SilenceErrors: true, SilenceUsage: true}
	root.CompletionOptions.DisableDefaultCmd = true
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.SetOut(c.Stdout)
	root.SetErr(c.Stderr)
	for _, cmd := range all {
		root.AddCommand(c.branch(cmd))
	}
	return root
}

// branch returns one command of the tree, with those that are nested in it.
func (c *call) branch(cmd subcommand) *cobra.Command {
	b := &cobra.Command{Use: cmd.name, Short: cmd.purpose, Args: cobra.ArbitraryArgs}
	b.Flags().BoolP("help", "h", false, helpPurpose)
	b.SetHelpFunc(func(b *cobra.Command, _ []string) { fmt.Fprint(c.Stdout, cmd.help(b)) })
	if len(cmd.nested) > 0 {
		for _, nested := range cmd.nested {
			b.AddCommand(c.branch(nested))
		}
		b.RunE = func(_ *cobra.Command, args []string) error { return noSuchCommand(args, cmd.nested) }
		return b
	}
	run := cmd.declareFlags(c, b.Flags())
	if needsRights(cmd.name) {
		run = withRights(run)
	}
	b.RunE = func(_ *cobra.Command, args []string) error {
		c.args, c.run = args, run
		return cmd.checkArguments(args)
	}
	c.offerCompletions(cmd, b)
	return b
}

// checkArguments refuses the arguments that no action has to look at.
func (cmd subcommand) checkArguments(args []string) error {
	if cmd.args == "" && len(args) > 0 {
		return fmt.Errorf("takes no argument, found %q", args[0])
	}
	// An unset variable in a script must not mean "any node".
	if slices.ContainsFunc(args, func(arg string) bool { return strings.TrimSpace(arg) == "" }) {
		return fmt.Errorf("found an empty argument, expected%s", cmd.args)
	}
	return nil
}

// noSuchCommand returns the error for arguments that do not begin with one of the commands.
func noSuchCommand(args []string, expected []subcommand) error {
	if len(args) == 0 {
		return fmt.Errorf("no command, expected one of %s", names(expected))
	}
	return fmt.Errorf("unknown command %q, expected one of %s", args[0], names(expected))
}

func names(all []subcommand) string {
	var list []string
	for _, c := range all {
		list = append(list, c.name)
	}
	return strings.Join(list, ", ")
}

// pathOf returns the words that name a command, without the program.
func pathOf(b *cobra.Command) string { return strings.TrimPrefix(b.CommandPath(), program+" ") }
