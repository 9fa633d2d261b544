package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
)

// completionName is the command that prints a shell's completion script.
const completionName = "completion"

// completionWords are that command, and those with which the script asks what it should offer.
var completionWords = []string{completionName, cobra.ShellCompRequestCmd, cobra.ShellCompNoDescRequestCmd}

// complete prints a completion script, or answers one.
func complete(ctx context.Context, p cli.Process) cli.ExitCode {
	root := tree(cli.NewCall(p), commands()...)
	root.SetHelpCommand(&cobra.Command{Hidden: true})
	var err error
	switch line := strings.Join(p.Args, " "); {
	case p.Args[0] != completionName:
		root.SetArgs(p.Args)
		err = root.ExecuteContext(ctx)
	case line == "completion bash":
		err = root.GenBashCompletionV2(p.Stdout, false)
	case line == "completion zsh":
		err = root.GenZshCompletion(p.Stdout)
	case line == "completion fish":
		err = root.GenFishCompletion(p.Stdout, true)
	case len(p.Args) == 2 && slices.Contains(helpWords, p.Args[1]):
		return help(p)
	default:
		err = fmt.Errorf("found %q, expected bash, zsh or fish; to do: pgsqlms --help", strings.Join(p.Args[1:], " "))
	}
	if err != nil {
		fmt.Fprintf(p.Stderr, "pgsqlms %s: %s\n", p.Args[0], console.Clean(err.Error()))
		return cli.ExitUsage
	}
	return cli.ExitWell
}

// offerCompletions has the shell offer a command's output formats, and the nodes if its arguments are nodes.
func offerCompletions(c *cli.Call, cmd cli.Command, branch *cobra.Command) {
	if f := branch.Flags().Lookup("output"); f != nil {
		var forms []string
		if o, ours := f.Value.(outputFlag); ours {
			for _, form := range o.formats {
				forms = append(forms, string(form))
			}
		}
		// This fails only for an unknown flag, or the second time.
		_ = branch.RegisterFlagCompletionFunc(f.Name, cobra.FixedCompletions(forms, cobra.ShellCompDirectiveNoFileComp))
	}
	if strings.Contains(cmd.Args, "NODE") {
		branch.ValidArgsFunction = func(b *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return completeNodes(b.Context(), c), cobra.ShellCompDirectiveNoFileComp
		}
	}
}

// completionWait is how long a person waits for the names of the nodes after a key press.
const completionWait = 3 * time.Second

// completeNodes returns the cluster's nodes, or none if Pacemaker does not answer.
func completeNodes(ctx context.Context, c *cli.Call) []string {
	ctx, cancel := context.WithTimeout(ctx, completionWait)
	defer cancel()
	nodes, _ := survey.NewSurveyor(c.Environ, c.Resource).Cluster.KnownNodes(ctx)
	return nodes
}
