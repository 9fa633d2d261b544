package restored

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

const (
	// trialName stands for %f in a trial of the filter.
	trialName = "trial"

	// trialWait is how long the trial lets the configured command run. It does not test the archive.
	trialWait = time.Second

	// The shell's exit codes for a program that it may not run, and for one that it does not find.
	codeNotExecutable, codeNotFound = 126, 127

	// programFailed is the SQLSTATE of a COPY whose program has failed.
	programFailed = "38000"
)

// ErrFilterFails means that the server's filter can restore no file.
var ErrFilterFails = errors.New("the agent cannot run restore_command on PostgreSQL's behalf")

// TryFilter has the running server call its filter, and reports whether it has one. Only a child of the server has its
// user, environment, SELinux domain and other limits. A standby may run such a COPY, too.
func TryFilter(ctx context.Context, i *pg.Instance) (filtered bool, err error) {
	conn, err := i.Connect(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	value, err := conn.CurrentSetting(ctx, Setting)
	if err != nil || !Hook.Is(value) {
		return false, err
	}
	value = strings.TrimSuffix(value, Hook.Suffix)
	program := value[strings.LastIndex(value, " ")+1:] // without the test for a pause
	line := strings.Join([]string{program, FilterArgument, trialName, os.DevNull}, " ")
	_, err = conn.Query(ctx, "COPY (SELECT WHERE false) TO PROGRAM "+query.Literal(line))
	if query.SQLState(err) == programFailed {
		err = ErrFilterFails
	}
	return true, err
}

// runTrial is the filter in a trial. It succeeds if the configured command can be started.
func runTrial(ctx context.Context) (code int, err error) {
	line, err := configuredCommand(ctx)
	if err != nil {
		return codeAbsent, err
	}
	ctx, cancel := context.WithTimeout(ctx, trialWait)
	defer cancel()
	code, err = run(ctx, line, NeverArchived.HistoryFile(), os.DevNull)
	if code == codeNotExecutable || code == codeNotFound {
		err = fmt.Errorf("restore_command has exited with %d: its program is missing, or may not be run", code)
	}
	if err != nil && ctx.Err() == nil {
		return codeAbsent, err
	}
	return 0, nil
}
