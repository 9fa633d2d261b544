package alert

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// CheckedHook validates a hook's path, and returns it with links resolved. It must be an absolute path to an executable
// regular file. Only root and this process's user may be able to change the file, or any directory above it up to top.
func CheckedHook(path, top string) (string, error) {
	if path == "" {
		return "", errors.New("the alert has no recipient, expected the absolute path of an executable; to do: pcs " +
			"alert recipient add ALERT value=PATH")
	}
	if !filepath.IsAbs(path) {
		return "", fmt.Errorf("the alert's recipient is %q, expected the absolute path of an executable", path)
	}
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	info, err := os.Lstat(resolved)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s: found no regular file, expected an executable", resolved)
	}
	for at := resolved; ; at = filepath.Dir(at) {
		if err := checkOwnership(at); err != nil {
			return "", fmt.Errorf("%w; to do: install the hook so that only root can change it and its directories, "+
				"as in /usr/local/sbin", err)
		}
		if at == top {
			break
		}
	}
	if info.Mode().Perm()&0o111 == 0 {
		return "", fmt.Errorf("%s: cannot be executed, expected an executable; to do: give it the mode 0755", resolved)
	}
	return resolved, nil
}

// checkOwnership returns an error if another user could modify the path.
func checkOwnership(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fmt.Errorf("%s: its owner is not known", path)
	}
	if stat.Uid != 0 && stat.Uid != uint32(os.Geteuid()) {
		return fmt.Errorf("%s: belongs to uid %d, expected root", path, stat.Uid)
	}
	if info.Mode().Perm()&0o022 != 0 {
		return fmt.Errorf("%s: mode %04o, expected that only its owner may write", path, info.Mode().Perm())
	}
	return nil
}

// environment returns the hook's environment variables.
func (c roleChange) environment() []string {
	serial := ""
	if c.ended {
		serial = strconv.FormatUint(c.serial, 10)
	}
	return []string{
		"PGSQLMS_EVENT=promoted",
		"PGSQLMS_CLUSTER=" + c.cluster,
		"PGSQLMS_RESOURCE=" + c.resource,
		"PGSQLMS_OLD_PRIMARY=" + c.from,
		"PGSQLMS_NEW_PRIMARY=" + c.to,
		"PGSQLMS_CAUSE=" + string(c.why.Class()),
		"PGSQLMS_REASON=" + c.why.Reason(),
		"PGSQLMS_TIMELINE=" + c.timeline,
		"PGSQLMS_LSN=" + c.lsn,
		"PGSQLMS_SERIAL=" + serial,
		"PGSQLMS_TIME=" + c.at.UTC().Format(time.RFC3339),
	}
}

// run runs the hook and logs how it ended.
func (a *alerter) run(ctx context.Context, hook string, c roleChange, timeout time.Duration) cli.ExitCode {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	result, err := runner.Run(ctx, runner.Cmd{Path: hook, Env: c.environment()})
	said := runner.FirstLine(result.Stdout)
	if said == "" {
		said = runner.FirstLine(result.Stderr)
	}
	text := fmt.Sprintf("alert: %s, of which %s was told", c, hook)
	switch took := console.Duration(time.Since(began)); {
	case errors.Is(err, context.DeadlineExceeded):
		a.log.Errorf("%s: it did not end within %s (%s) and was killed, with its process group", text, timeout,
			HookTimeoutOption)
		return cli.ExitWrong
	case err != nil:
		a.log.Errorf("%s: %v", text, err)
		return cli.ExitWrong
	case result.Code != 0:
		a.log.Errorf("%s: it exited with %d after %s: %s", text, result.Code, took, said)
		return cli.ExitWrong
	default:
		a.log.Infof("%s: it exited with 0 after %s: %s", text, took, said)
	}
	return cli.ExitWell
}
