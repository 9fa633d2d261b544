package commands

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// helpWidth is the length of the longest line in the list of commands.
const helpWidth = 115

// helpPurpose describes the flag --help.
const helpPurpose = "this text"

// help lists the commands, or shows the help of the one that is named.
func help(p cli.Process) cli.ExitCode {
	if len(p.Args) > 1 && p.Args[0] == "help" && p.Args[1] != completionName {
		cmd, known := find(p.Args[1])
		if !known {
			fmt.Fprintf(p.Stderr, "pgsqlms help: there is no command %q, expected one of %s\n",
				console.Clean(p.Args[1]), names(commands()))
			return cli.ExitUsage
		}
		found, _, _ := tree(cli.NewCall(p), cmd).Find(p.Args[1:]) // cannot fail, since the first word is known
		found.HelpFunc()(found, nil)
		return cli.ExitWell
	}
	fmt.Fprintf(p.Stdout, "pgsqlms %s: PostgreSQL streaming replication under Pacemaker\n\n", p.Version)
	for _, cmd := range commands() {
		fmt.Fprintf(p.Stdout, "  pgsqlms %-12s %s\n", cmd.Name, cmd.Purpose)
	}
	fmt.Fprint(p.Stdout,
		"\nRun them as root, on a node of the cluster; each takes --help. pgsqlms --version prints the version.\n"+
			"pgsqlms completion SHELL prints the script that completes them in bash, zsh or fish.\n"+
			"Pacemaker runs the same binary as resource agent ocf:heartbeat:pgsqlms, with an action for an "+
			"argument.\n\n"+
			strings.Join(console.Wrap(strings.ReplaceAll(metadata.BugReport, "`", ""), helpWidth), "\n")+"\n")
	return cli.ExitWell
}

// helpOf returns the text of --help; branch is the command in cobra's tree.
func helpOf(cmd cli.Command, branch *cobra.Command) string {
	var b strings.Builder
	path := branch.CommandPath()
	fmt.Fprintf(&b, "%s: %s\n\n", path, cmd.Purpose)
	if cmd.Effect != "" {
		b.WriteString(paragraph(cmd.Effect) + "\n")
	}
	if len(cmd.Nested) > 0 {
		fmt.Fprintf(&b, "usage: %s COMMAND [flags]\n\n", path)
	} else {
		fmt.Fprintf(&b, "usage: %s [flags]%s\n\n", path, cmd.Args)
	}
	for _, nested := range cmd.Nested {
		fmt.Fprintf(&b, "  %-22s %s\n", nested.Name, nested.Purpose)
	}
	for _, f := range flagsOf(branch) {
		fmt.Fprintf(&b, "  %-22s %s\n", strings.TrimSpace("--"+f.Name+" "+strings.ToUpper(f.Value)), f.Text)
	}
	fmt.Fprintf(&b, "  %-22s %s\n", "--help", helpPurpose)
	fmt.Fprintf(&b, "\nexample:\n%s", cli.Indent(cmd.Example, "  "))
	var codes []string
	for _, e := range exitMeanings {
		codes = append(codes, fmt.Sprintf("%d %s", e.Code, e.Meaning))
	}
	b.WriteString("\n" + paragraph("exit code: "+strings.Join(codes, "; ")))
	if slices.Contains(cmd.Formats, cli.OutputNagios) {
		b.WriteString("\n" + paragraph(strings.ReplaceAll(metadata.NagiosExits, "`", "")))
	}
	return b.String()
}

// paragraph wraps a text for the narrowest terminal.
func paragraph(text string) string {
	return strings.Join(console.Wrap(text, console.LeastColumns), "\n") + "\n"
}

// flagsOf describes a command's flags, apart from --help.
func flagsOf(branch *cobra.Command) (all []metadata.Flag) {
	branch.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" {
			value, text := pflag.UnquoteUsage(f)
			all = append(all, metadata.Flag{Name: f.Name, Value: value, Text: text})
		}
	})
	return all
}

// Manual returns the commands and exit codes for the manual page pgsqlms(8). A nested command has its full name.
func Manual() (all []metadata.Command, exits []metadata.CommandExit, err error) {
	return manualOf("", commands()), exitMeanings, nil
}

func manualOf(prefix string, list []cli.Command) (all []metadata.Command) {
	for _, cmd := range list {
		if len(cmd.Nested) > 0 {
			all = append(all, manualOf(prefix+cmd.Name+" ", cmd.Nested)...)
			continue
		}
		all = append(all, metadata.Command{
			Name: prefix + cmd.Name, Args: cmd.Args, Purpose: cmd.Purpose, Effect: cmd.Effect, Example: cmd.Example,
			Flags: flagsOf(branch(cli.NewCall(cli.Process{}), cmd)),
		})
	}
	return all
}
