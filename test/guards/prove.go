package guards

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Prover builds and runs tests in which guards can be switched off.
type Prover struct {
	root, scratch, overlay string
	guards                 []Guard
}

// NewProver prepares for the guards of the checkout at root, an absolute path. It writes only below scratch.
func NewProver(root, scratch string, guards []Guard) (*Prover, error) {
	overlay, err := writeOverlay(root, scratch, guards)
	return &Prover{root: root, scratch: scratch, overlay: overlay, guards: guards}, err
}

// Build writes the test binary of a package. In it, the guard that PGSQLMS_GUARD_OFF names is off.
func (p *Prover) Build(ctx context.Context, dir, binary string, flags ...string) error {
	args := append([]string{"test", "-c", "-vet=off", "-ldflags=-w", p.overlay, "-o", binary}, flags...)
	cmd := command(ctx, p.root, "go", append(args, "./"+dir)...)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build the tests of %s: %w\n%s", dir, err, output)
	}
	return nil
}

// trial is one test, and the guards that name it.
type trial struct {
	suite  suite
	name   string
	claims []Verdict
}

func (p *Prover) trials() ([]*trial, error) {
	var all []*trial
	known := map[Test]*trial{}
	for _, g := range p.guards {
		for _, t := range g.Tests {
			key := Test{Dir: t.Dir, Name: t.Name}
			if known[key] == nil {
				s, err := suiteOf(p.root, t)
				if err != nil {
					return nil, fmt.Errorf("guard %s: %w", g.Name, err)
				}
				known[key] = &trial{suite: s, name: t.Name}
				all = append(all, known[key])
			}
			known[key].claims = append(known[key].claims, Verdict{Guard: g, Test: t})
		}
	}
	return all, nil
}

// Prove reports a verdict for each test of each guard, one call at a time. The limit is for one run of one test.
func (p *Prover) Prove(ctx context.Context, jobs int, limit time.Duration, report func(Verdict)) error {
	trials, err := p.trials()
	if err != nil {
		return err
	}
	// What the binaries share is compiled first. Each is then built while other tests run, which mostly wait.
	shared, builds := []string{"build", "-o", os.DevNull, p.overlay}, map[suite]func() error{}
	for _, t := range trials {
		shared = append(shared, "./"+t.suite.dir)
		builds[t.suite] = sync.OnceValue(func() error {
			return p.Build(ctx, t.suite.dir, p.binary(t.suite), "-tags="+t.suite.tag)
		})
	}
	if output, err := command(ctx, p.root, "go", shared...).CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build with the edits: %w\n%s", err, output)
	}
	var running sync.WaitGroup
	var reporting sync.Mutex
	slots := make(chan struct{}, max(jobs, 1))
	for _, t := range trials {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			if builds[t.suite]() != nil {
				return
			}
			with := p.run(ctx, t, "", limit)
			for _, c := range t.claims {
				without := p.run(ctx, t, c.Guard.Name, limit)
				if ctx.Err() != nil {
					return
				}
				reporting.Lock()
				report(judge(c.Guard, c.Test, with, without))
				reporting.Unlock()
			}
		})
	}
	running.Wait()
	for _, build := range builds {
		err = errors.Join(err, build())
	}
	return cmp.Or(ctx.Err(), err)
}

func (p *Prover) binary(s suite) string {
	return filepath.Join(p.scratch, "bin-"+s.tag, s.dir, filepath.Base(s.dir)+".test")
}

// run runs the test with one guard off, or none.
func (p *Prover) run(ctx context.Context, t *trial, off string, limit time.Duration) run {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.name), "/", "$/^") + "$"
	args := []string{
		p.binary(t.suite), "-test.v", "-test.failfast", "-test.timeout=" + limit.String(), "-test.run=" + pattern,
	}
	if t.suite.sandboxed() {
		args[0] = strings.TrimSuffix(args[0], ".test") + offSuffix + off // PostgreSQL runs the binary as a hook
		if err := os.Link(p.binary(t.suite), args[0]); err != nil && !errors.Is(err, os.ErrExist) {
			return run{missing, err.Error()}
		}
		args = append([]string{filepath.Join(p.root, "tools/in-sandbox.sh")}, args...)
	}
	// The binary's own timeout does not cover TestMain, which may compile the agent.
	ctx, cancel := context.WithTimeout(ctx, limit+10*time.Minute)
	defer cancel()
	cmd := command(ctx, filepath.Join(p.root, t.suite.dir), args[0], args[1:]...)
	cmd.Env = append(cmd.Env, offVariable+"="+off,
		"GOFLAGS="+os.Getenv("GOFLAGS")+" "+p.overlay+" "+linkedOff(off), // for a test that builds the agent
		"RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s") // rapid would save each failure in the checkout
	output, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		return run{hung, string(output)}
	}
	if err != nil {
		output = fmt.Appendln(output, err)
	}
	return run{outcomeOf(t.name, string(output), err == nil), string(output)}
}

func command(ctx context.Context, dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // lets a sandbox clean up
	cmd.WaitDelay = 10 * time.Second
	return cmd
}
