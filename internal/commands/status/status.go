package status

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/seniority"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "status",
		Purpose: "show the primary, its standbys, and what is wrong",
		Args:    " [--watch SECONDS]",
		Formats: []cli.Output{cli.OutputText, cli.OutputJSON, cli.OutputPrometheus, cli.OutputNagios},
		Example: "pgsqlms status                     # once\n" +
			"pgsqlms status --watch 5           # again every 5 seconds, until Ctrl-C\n" +
			"pgsqlms status --output json | jq '.nodes[] | {node, role, state, lag_bytes}'\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var again watchFlag
			f.VarPF(&again, "watch", "", "repeat at this interval in `seconds`; by default 2").NoOptDefVal = "true"
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) { return status(ctx, c, again) }
		},
	}
}

// watchFlag implements --watch, which may stand alone, or have =SECONDS or SECONDS after it.
type watchFlag struct {
	on    bool
	every time.Duration
}

const defaultWatch = 2 * time.Second

// String implements pflag.Value.
func (w *watchFlag) String() string { return "" }

// Type implements pflag.Value.
func (w *watchFlag) Type() string { return "seconds" }

// Set accepts a number of seconds, or the "true" that stands for the flag without a value.
func (w *watchFlag) Set(s string) error {
	switch s {
	case "true":
		*w = watchFlag{true, defaultWatch}
		return nil
	case "false":
		*w = watchFlag{}
		return nil
	}
	seconds, err := strconv.ParseFloat(s, 64)
	if err != nil || !(seconds >= 0.5 && seconds <= 86400) {
		return fmt.Errorf("expected a number of seconds from 0.5 to 86400")
	}
	*w = watchFlag{true, time.Duration(seconds * float64(time.Second))}
	return nil
}

func status(ctx context.Context, c *cli.Call, again watchFlag) (cli.ExitCode, error) {
	if len(c.Operands) > 1 || len(c.Operands) == 1 && !again.on {
		return cli.ExitUsage, cli.Usagef("takes no argument, found %q", c.Operands[0])
	}
	if len(c.Operands) == 1 {
		if err := again.Set(c.Operands[0]); err != nil {
			return cli.ExitUsage, cli.Usagef("--watch %q: %w", c.Operands[0], err)
		}
	}
	if again.on && c.Output != cli.OutputText && c.Output != cli.OutputJSON {
		return cli.ExitUsage, cli.Usagef("--watch: expected --output text or json with it, found %s", c.Output)
	}
	c.OneLine = again.on
	s := survey.NewSurveyor(c.Environ, c.Resource)
	s.Default = seniority.Of(c.Environ).InTime(ctx)
	if c.Output == cli.OutputNagios {
		return nagios(ctx, c, s)
	}
	return watch(ctx, c, again, s)
}

// look takes a survey, and returns the resources that were passed over for lack of --resource. The remedies then need
// that flag.
func look(ctx context.Context, c *cli.Call, s survey.Surveyor) (found survey.Survey, others []string, err error) {
	if found, err = s.Look(ctx, c.Now()); c.Resource != "" || found.Resource.Name == "" {
		return found, nil, err
	}
	for _, r := range found.CIB.Resources {
		if r.Name != found.Resource.Name {
			others = append(others, r.Name)
		}
	}
	c.Remedies.Resource, c.Remedies.Needed = found.Resource.Name, func() bool { return len(others) > 0 }
	return found, others, err
}

// watch shows the status once, or with --watch until it is interrupted. An interrupted survey does not count: the exit
// code is that of the one before.
func watch(ctx context.Context, c *cli.Call, again watchFlag, s survey.Surveyor) (cli.ExitCode, error) {
	last, err := cli.ExitUnknown, cli.ErrInterrupted
	for {
		code, wrong := statusOnce(ctx, c, again.on, s)
		switch {
		case !again.on || cli.IsUsage(wrong):
			return code, wrong
		case errors.Is(wrong, cli.ErrInterrupted):
			return last, err
		case wrong != nil: // the next survey may succeed
			c.Warn("status", "%v", wrong)
		}
		last, err = code, nil
		if runner.Pause(ctx, again.every) != nil {
			return last, nil
		}
	}
}

func statusOnce(ctx context.Context, c *cli.Call, redraw bool, s survey.Surveyor) (cli.ExitCode, error) {
	found, others, err := look(ctx, c, s)
	if ctx.Err() != nil {
		return cli.ExitUnknown, cli.ErrInterrupted
	}
	if err != nil {
		return cli.ExitUnknown, err
	}
	if c.Output == cli.OutputPrometheus {
		AskForMetrics(ctx, c, s, &found)
	}
	d := diagnosis.Of(found)
	v := ViewOf(d)
	v.others = others
	text := v.Text
	if c.Output == cli.OutputPrometheus {
		text = func(console.Style) string { return PrometheusText(d, v, c.Version) }
	}
	if redraw {
		text = func(s console.Style) string { return s.Redraw(v.Text(s), c.Rows, "pgsqlms status") }
	}
	if err := c.Print(v, text); err != nil {
		return cli.ExitUnknown, err
	}
	switch {
	case len(v.Problems) > 0:
		return cli.ExitWrong, nil
	case !v.Well:
		return cli.ExitUnknown, nil
	}
	return cli.ExitWell, nil
}
