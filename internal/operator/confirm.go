package operator

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/diagnosis"
)

// consent holds the flags --yes and --dry-run.
type consent struct {
	yes    bool // do not ask for confirmation
	dryRun bool // show the plan only
}

func (a *consent) flags(f *pflag.FlagSet, dryRun string) {
	f.BoolVar(&a.yes, "yes", false, "do it without asking")
	f.BoolVar(&a.dryRun, "dry-run", false, dryRun)
}

// validate returns a usage error if the command would have to ask for confirmation and cannot.
func (a consent) validate(c *call) error {
	if !a.yes && !a.dryRun && (!c.Asks || c.output == outputJSON) {
		return usagef("cannot ask without a terminal, or with --output json: nothing was done; expected --yes or --dry-run")
	}
	return nil
}

// confirmed prompts for confirmation, and reports whether the answer is yes. Ctrl-C means no.
func confirmed(ctx context.Context, c *call) bool {
	fmt.Fprint(c.Stdout, "\nDo it? yes or no: ")
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(c.Stdin).ReadString('\n')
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

// errorsSincePrompt describes the errors that a recheck has found; empty for none. They are all new, because a plan with
// errors is never confirmed.
func errorsSincePrompt(checks diagnosis.Findings) string {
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
