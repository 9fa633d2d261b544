package procedure

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// Consent holds the flags that all procedures have.
type Consent struct {
	Yes    bool // do not ask for confirmation
	DryRun bool // show the plan only

	AllowLoss bool // see Lossy

	Verbose bool // show the checks that have passed, too
}

func (a *Consent) Flags(f *pflag.FlagSet, dryRun string) {
	f.BoolVar(&a.Yes, "yes", false, "do it without asking, unless that loses data")
	f.BoolVar(&a.DryRun, "dry-run", false, dryRun)
	f.BoolVar(&a.Verbose, "verbose", false, "also show the checks that have passed")
}

// Validate returns a usage error if the command would have to ask for confirmation and cannot.
func (a Consent) Validate(c *cli.Call) error {
	if !a.Yes && !a.DryRun && (!c.Asks || c.Output == cli.OutputJSON) {
		return cli.Usagef(
			"cannot ask without a terminal, or with --output json: nothing was done; expected --yes or --dry-run")
	}
	return nil
}

// confirmed asks for confirmation of the plan, and then of its loss if it has one.
func confirmed(ctx context.Context, c *cli.Call, loss string) bool {
	in := bufio.NewReader(c.Stdin)
	if !answersYes(ctx, c, in, "Do it?") {
		return false
	}
	if loss == "" {
		return true
	}
	text := strings.Join(console.Wrap(console.Clean("This loses "+loss+"."), c.Style().Columns), "\n")
	return answersYes(ctx, c, in, text+"\nAccept this loss of data?")
}

// answersYes asks a question, and reports whether the answer is yes. Ctrl-C means no.
func answersYes(ctx context.Context, c *cli.Call, in *bufio.Reader, question string) bool {
	fmt.Fprint(c.Stdout, "\n"+question+" yes or no: ")
	answer := make(chan string, 1)
	go func() {
		line, _ := in.ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(c.Stdout)
		return false
	case text := <-answer:
		return text == "yes" || text == "y"
	}
}

// ErrorsSincePrompt describes the errors that a recheck has found; empty for none. They are all new, because a plan
// with errors is never confirmed.
func ErrorsSincePrompt(checks diagnosis.Findings) string {
	var wrong []string
	for _, one := range checks {
		if one.Level == diagnosis.LevelError {
			wrong = append(wrong, one.Sentence())
		}
	}
	if len(wrong) == 0 {
		return ""
	}
	return "since you were asked, " + strings.Join(wrong, "; ")
}
