package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

func main() {
	lab.Hook()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	code := run(ctx, os.Args, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	fail := func(code int, err error) int {
		_, _ = fmt.Fprintln(stderr, "bench:", err)
		return code
	}
	options, err := parse(args[1:], stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err == nil {
		err = errors.Join(options.mayWrite(), options.hasPackage()) // and not after hours
	}
	if err != nil {
		return fail(2, err)
	}
	if err := scenario.Possible(); err != nil {
		return fail(2, err)
	}
	release, err := lab.Reserve(options.name)
	if err != nil {
		return fail(2, err)
	}
	defer release()
	report := newReport(args, options)
	series := &series{options: options, report: report, progress: newProgress(stderr)}
	runErr := series.run(ctx)
	_, _ = fmt.Fprint(stdout, report.text())
	if err := report.save(options); err != nil {
		return fail(1, err)
	}
	if runErr != nil {
		return fail(1, fmt.Errorf("not complete: %w", runErr))
	}
	return 0
}

// newProgress gives a function that prints what is happening, with the seconds since the begin.
func newProgress(out io.Writer) func(string) {
	began := time.Now()
	return func(text string) { _, _ = fmt.Fprintf(out, "%7.1f s  %s\n", time.Since(began).Seconds(), text) }
}
