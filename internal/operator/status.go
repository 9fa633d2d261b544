package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/console"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/secret"
	"pgsqlms/internal/survey"
)

func statusCommand() subcommand {
	return subcommand{
		name:    "status",
		purpose: "which node is the primary, who streams from it, and what is wrong",
		args:    " [--watch SECONDS]",
		formats: []output{outputText, outputJSON, outputPrometheus, outputNagios},
		example: "pgsqlms status                     # once\n" +
			"pgsqlms status --watch 5           # again every 5 seconds, until Ctrl-C\n" +
			"pgsqlms status --output json | jq '.nodes[] | {node, role, state, lag_bytes}'\n",
		setup: func(f *pflag.FlagSet) action {
			var again watchFlag
			f.VarPF(&again, "watch", "", "show it again every so many `seconds`, by default 2").NoOptDefVal = "true"
			return func(ctx context.Context, c *call) (ExitCode, error) { return status(ctx, c, again) }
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

func status(ctx context.Context, c *call, again watchFlag) (ExitCode, error) {
	if len(c.args) > 1 || len(c.args) == 1 && !again.on {
		return ExitUsage, usagef("takes no argument, found %q", c.args[0])
	}
	if len(c.args) == 1 {
		if err := again.Set(c.args[0]); err != nil {
			return ExitUsage, usagef("--watch %q: %w", c.args[0], err)
		}
	}
	if again.on && c.output != outputText && c.output != outputJSON {
		return ExitUsage, usagef("--watch: expected --output text or json with it, found %s", c.output)
	}
	c.oneLine = again.on
	if c.output == outputNagios {
		return c.nagios(ctx, survey.NewSurveyor(c.Environ, c.resource))
	}
	return watch(ctx, c, again, survey.NewSurveyor(c.Environ, c.resource))
}

// watch shows the status once, or with --watch until it is interrupted. An interrupted survey does not count: the exit code
// is that of the one before.
func watch(ctx context.Context, c *call, again watchFlag, s survey.Surveyor) (ExitCode, error) {
	last, err := ExitUnknown, errInterrupted
	for {
		code, wrong := statusOnce(ctx, c, again.on, s)
		switch {
		case !again.on || isUsage(wrong):
			return code, wrong
		case errors.Is(wrong, errInterrupted):
			return last, err
		case wrong != nil: // the next survey may succeed
			fmt.Fprintf(c.Stderr, "pgsqlms status: %s\n", console.Clean(wrong.Error()))
		}
		last, err = code, nil
		select {
		case <-ctx.Done():
			return last, nil
		case <-time.After(again.every):
		}
	}
}

func statusOnce(ctx context.Context, c *call, redraw bool, s survey.Surveyor) (ExitCode, error) {
	found, err := s.Look(ctx, c.now())
	if ctx.Err() != nil {
		return ExitUnknown, errInterrupted
	}
	if err != nil {
		return ExitUnknown, err
	}
	if c.output == outputPrometheus {
		c.askForMetrics(ctx, s, &found)
	}
	d := diagnosis.Of(found)
	v := viewStatus(d)
	text := v.text
	if c.output == outputPrometheus {
		text = func(console.Style) string { return prometheusText(d, v, c.Version) }
	}
	if redraw {
		text = func(s console.Style) string { return s.Redraw(v.text(s), c.Rows, "pgsqlms status") }
	}
	if err := c.print(v, text); err != nil {
		return ExitUnknown, err
	}
	switch {
	case len(v.Problems) > 0:
		return ExitWrong, nil
	case !v.Well:
		return ExitUnknown, nil
	}
	return ExitWell, nil
}

// print writes a view in the requested format.
func (c *call) print(v any, text func(console.Style) string) error {
	if c.output == outputJSON {
		return writeJSON(c, v)
	}
	_, err := fmt.Fprint(c.Stdout, text(c.style()))
	return err
}

// writeJSON writes one JSON document: indented, or with --watch on one line.
func writeJSON(c *call, v any) error {
	var document bytes.Buffer
	e := json.NewEncoder(&document)
	e.SetEscapeHTML(false)
	if !c.oneLine {
		e.SetIndent("", "  ")
	}
	if err := e.Encode(v); err != nil {
		return err
	}
	_, err := c.Stdout.Write(secret.HideJSON(document.Bytes()))
	return err
}
