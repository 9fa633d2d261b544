package pg

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
)

// RestoreHangs returns the program names of a restore_command that has run for longer than patience without writing
// anything in that time; otherwise "".
func (i *Instance) RestoreHangs(patience time.Duration) string {
	w, runs := i.restoringStartup()
	if !runs || i.RunsFor(w.Programs[0].PID) < patience || i.Restoring(patience) {
		return ""
	}
	return w.Names()
}

// RestoreRunsFor returns the age of the running call of restore_command; zero if there is none.
func (i *Instance) RestoreRunsFor() time.Duration {
	if w, runs := i.restoringStartup(); runs {
		return i.RunsFor(w.Programs[0].PID)
	}
	return 0
}

// restoringStartup returns the startup process if it runs restore_command.
func (i *Instance) restoringStartup() (Worker, bool) {
	workers, _ := i.Workers()
	n := slices.IndexFunc(workers, func(w Worker) bool { return w.Kind == Startup && len(w.Programs) > 0 })
	if n < 0 {
		return Worker{}, false
	}
	return workers[n], true
}

// Waits connects to the running instance, queries its Waits and tests restore_command.
func (i *Instance) Waits(ctx context.Context) (query.Waits, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return query.Waits{}, err
	}
	defer c.Close()
	w, err := c.Waits(ctx)
	if err == nil {
		w.RestoreTime = maybe.Of(i.timeRestore(ctx))
	}
	return w, err
}

// RestoreTimeout is how long restore_command may take to report a missing file.
const RestoreTimeout = 3 * time.Second

// timeRestore returns how long restore_command takes for the request that a promotion makes: the history file of a
// timeline that does not exist. A streaming standby never runs the command, so nothing else would show that it hangs.
//
// The command comes from the configuration files, because the server may run the agent's filter, which may be paused.
func (i *Instance) timeRestore(ctx context.Context) (time.Duration, error) {
	const setting = "restore_command"
	values, err := i.Settings(ctx, setting)
	restore := values[setting]
	if err != nil || restore == "" {
		return 0, err
	}
	if end, bounded := ctx.Deadline(); bounded && time.Until(end) < RestoreTimeout {
		return 0, errors.New("no time was left to try restore_command")
	}
	ctx, cancel := context.WithTimeout(ctx, RestoreTimeout)
	defer cancel()
	began := time.Now()
	_, err = i.RunWALCommand(ctx, restore, "FFFFFFFF.history", os.DevNull)
	if query.IsTimeout(err) {
		return RestoreTimeout, nil
	}
	return time.Since(began), err
}
