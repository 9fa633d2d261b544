package limits

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/sys/runner"
)

// The variables by which the postmaster's children give up its OOM score; see fork_process.c.
const (
	childFileVariable  = "PG_OOM_ADJUST_FILE"
	childScoreVariable = "PG_OOM_ADJUST_VALUE"
)

// prlimit sets limits and then becomes the server. PostgreSQL reads its limits at once, so they cannot be set from
// outside after the start, and Go runs no code of ours between fork and exec.
const prlimit = "/usr/bin/prlimit"

// trialWait limits the trial run of prlimit.
const trialWait = time.Second

// Start starts a postmaster with these settings. unapplied names the settings that it runs without; err means that it
// was not started.
func (s Settings) Start(ctx context.Context, c runner.Cmd) (p *runner.Process, unapplied []error, err error) {
	c, unapplied = s.Limited(ctx, c)
	if s.OOMScore != nil {
		c.Env = append(slices.Clone(c.Env), childFileVariable+"=/proc/self/oom_score_adj")
	}
	if s.ChildScore != "" {
		c.Env = append(slices.Clone(c.Env), childScoreVariable+"="+s.ChildScore)
	}
	if p, err = runner.Start(ctx, c); err != nil || s.OOMScore == nil {
		return p, unapplied, err
	}
	// A child that is forked before this write gets its score from the variables like all later ones.
	err = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", p.Pid), []byte(strconv.Itoa(*s.OOMScore)), 0)
	// The caller reports a server that has exited.
	if err != nil && !errors.Is(err, os.ErrNotExist) && !errors.Is(err, unix.ESRCH) {
		unapplied = append(unapplied, fmt.Errorf("OOMScoreAdjust=%d: %w", *s.OOMScore, err))
	}
	return p, unapplied, nil
}

// Limited returns a command that runs c under the limits, and names those that it runs without.
func (s Settings) Limited(ctx context.Context, c runner.Cmd) (limited runner.Cmd, unapplied []error) {
	if len(s.Limits) == 0 {
		return c, nil
	}
	options, unapplied := s.prlimitOptions()
	if err := tryPrlimit(ctx, c.User, options); err != nil {
		return c, append(unapplied, fmt.Errorf("the limits of %s: %w", s.Unit, err))
	}
	c.Path, c.Args = prlimit, slices.Concat(options, []string{"--", c.Path}, c.Args)
	return c, unapplied
}

// prlimitOptions returns the limits as options. prlimit runs as the system user, who cannot raise a hard limit, so this
// process raises its own. If the kernel refuses that, the limit is the highest one possible.
func (s Settings) prlimitOptions() (options []string, unapplied []error) {
	for _, l := range s.Limits {
		var own unix.Rlimit
		err := unix.Getrlimit(resources[l.Name], &own)
		if err == nil && l.Max > own.Max {
			err = unix.Setrlimit(resources[l.Name], &unix.Rlimit{Cur: own.Cur, Max: l.Max})
		}
		if err != nil {
			unapplied = append(unapplied, fmt.Errorf("the hard limit of Limit%s is %s, expected %s: %w", l.Name,
				limitText(own.Max), limitText(l.Max), err))
			l.Cur, l.Max = min(l.Cur, own.Max), own.Max
		}
		options = append(options,
			fmt.Sprintf("--%s=%s:%s", strings.ToLower(l.Name), limitText(l.Cur), limitText(l.Max)))
	}
	return options, unapplied
}

func limitText(n uint64) string {
	if n == unix.RLIM_INFINITY {
		return "unlimited"
	}
	return strconv.FormatUint(n, 10)
}

// tryPrlimit makes sure that prlimit exists and may set the limits: its failure would otherwise be that of the start.
func tryPrlimit(ctx context.Context, user *runner.User, options []string) error {
	ctx, cancel := context.WithTimeout(ctx, trialWait)
	defer cancel()
	result, err := runner.Run(ctx, runner.Cmd{
		Path: prlimit, Args: slices.Concat(options, []string{"--", "/bin/true"}), User: user,
	})
	if err == nil && result.Code != 0 {
		return fmt.Errorf("%s ended with exit code %d: %s", prlimit, result.Code, runner.FirstLine(result.Stderr))
	}
	return err
}
