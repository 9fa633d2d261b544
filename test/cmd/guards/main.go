// Command guards takes each listed guard out, and expects its tests to fail. See test/guards/README.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"pgsqlms/test/guards"
)

var (
	jobs    = flag.Int("jobs", 2*runtime.NumCPU(), "how many tests run side by side")
	limit   = flag.Duration("timeout", 5*time.Minute, "after this time a test counts as hanging")
	verbose = flag.Bool("v", false, "also show how each test fails without its guard")
	build   = flag.String("build", "", "only build the test binary of this `directory`, with switchable guards")
	binary  = flag.String("o", "bin/guards.test", "the `file` that -build writes")
)

func main() {
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage, at the top of the checkout: guards [FLAG...] [GUARD or LIST...]")
		flag.PrintDefaults()
	}
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "guards:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	all, err := guards.Read(root)
	if err != nil {
		return err
	}
	chosen, err := guards.Select(all, flag.Args())
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "pgsqlms-guards")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if err := os.Chmod(scratch, 0o755); err != nil { // tests run their own binary as other users
		return err
	}
	prover, err := guards.NewProver(root, scratch, chosen)
	if err != nil {
		return err
	}
	if *build != "" {
		return prover.Build(ctx, *build, *binary)
	}
	unproven := map[string]bool{}
	err = prover.Prove(ctx, *jobs, *limit, func(v guards.Verdict) {
		show(v)
		if v.Problem != "" {
			unproven[v.Guard.Name] = true
		}
	})
	if err != nil {
		return err
	}
	if len(unproven) > 0 {
		return fmt.Errorf("%d of %d guards are not proven", len(unproven), len(chosen))
	}
	fmt.Printf("all %d guards are proven\n", len(chosen))
	return nil
}

func show(v guards.Verdict) {
	if *verbose || v.Problem != "" {
		fmt.Print(v.Output)
	}
	if v.Problem == "" {
		fmt.Printf("proven    %s: %s\n", v.Guard.Name, v.Test.Name)
		return
	}
	fmt.Printf("UNPROVEN  %s: %s %s\n          it prevents %s\n", v.Guard.Name, v.Test.Name, v.Problem,
		v.Guard.Prevents)
}
