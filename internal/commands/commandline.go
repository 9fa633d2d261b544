package commands

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"pgsqlms/internal/commands/shared/cli"
)

// program is the first word of every command line.
const program = "pgsqlms"

// parse reads a command line that begins with the name of cmd. Flags may come before or after the other arguments. If
// the line asks for help, parse prints it and returns a call without an action.
func parse(cmd cli.Command, p cli.Process) (*cli.Call, error) {
	c := cli.NewCall(p)
	c.Name = cmd.Name
	root := tree(c, cmd)
	found, _, err := root.Find(p.Args)
	if err != nil {
		return c, err
	}
	c.Name, c.Flags = pathOf(found), found.Flags()
	root.SetArgs(p.Args)
	return c, root.Execute()
}

// tree returns the commands as cobra knows them. Executing it only fills in c: Run prints errors and starts the action.
//
// No template of cobra is set, because text/template would keep the linker from dropping unused methods.
//
// cobra routes the nested commands. From the same declarations it completes commands, flags and values in bash, zsh and
// fish, so no script parses the help. An action of the agent builds no tree, and pays only for the initialization of
// the packages.
func tree(c *cli.Call, all ...cli.Command) *cobra.Command {
	root := &cobra.Command{Use: program, SilenceErrors: true, SilenceUsage: true}
	root.CompletionOptions.DisableDefaultCmd = true
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.SetOut(c.Stdout)
	root.SetErr(c.Stderr)
	for _, cmd := range all {
		root.AddCommand(branch(c, cmd))
	}
	return root
}

// branch returns one command of the tree, with those that are nested in it.
func branch(c *cli.Call, cmd cli.Command) *cobra.Command {
	b := &cobra.Command{Use: cmd.Name, Short: cmd.Purpose, Args: cobra.ArbitraryArgs}
	b.Flags().BoolP("help", "h", false, helpPurpose)
	b.SetHelpFunc(func(b *cobra.Command, _ []string) { fmt.Fprint(c.Stdout, helpOf(cmd, b)) })
	if len(cmd.Nested) > 0 {
		for _, nested := range cmd.Nested {
			b.AddCommand(branch(c, nested))
		}
		b.RunE = func(_ *cobra.Command, args []string) error { return noSuchCommand(args, cmd.Nested) }
		return b
	}
	run := declareFlags(cmd, c, b.Flags())
	if needsRights(cmd.Name) {
		run = withRights(run)
	}
	b.RunE = func(_ *cobra.Command, args []string) error {
		c.Operands, c.Run = args, run
		return checkArguments(cmd, args)
	}
	offerCompletions(c, cmd, b)
	return b
}

// checkArguments refuses the arguments that no action has to look at.
func checkArguments(cmd cli.Command, args []string) error {
	if cmd.Args == "" && len(args) > 0 {
		return fmt.Errorf("takes no argument, found %q", args[0])
	}
	// An unset variable in a script must not mean "any node".
	if slices.ContainsFunc(args, func(arg string) bool { return strings.TrimSpace(arg) == "" }) {
		return fmt.Errorf("found an empty argument, expected%s", cmd.Args)
	}
	return nil
}

// noSuchCommand returns the error for arguments that do not begin with one of the commands.
func noSuchCommand(args []string, expected []cli.Command) error {
	if len(args) == 0 {
		return fmt.Errorf("no command, expected one of %s", names(expected))
	}
	return fmt.Errorf("unknown command %q, expected one of %s", args[0], names(expected))
}

func names(all []cli.Command) string {
	var list []string
	for _, c := range all {
		list = append(list, c.Name)
	}
	return strings.Join(list, ", ")
}

// pathOf returns the words that name a command, without the program.
func pathOf(b *cobra.Command) string { return strings.TrimPrefix(b.CommandPath(), program+" ") }
