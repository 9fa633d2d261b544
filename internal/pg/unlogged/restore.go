package unlogged

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/hook"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// HookArgument is the first argument of this program as recovery_end_command. %r follows.
const HookArgument = "restore-unlogged"

// Hook is that recovery_end_command. If the program ends in the middle of moving the files, for whatever cause, a table
// may not match its indexes. An exit code above 125 then shuts the server down (ExecuteRecoveryCommand in
// xlogarchive.c), and its next start resets them all. Any other failure, even a missing program, leaves the promotion
// alone.
var Hook = hook.Hook{
	Setting: "recovery_end_command", Suffix: " " + HookArgument + " %r || test ! -e " + movingFile + " || exit 126",
}

// prepareWait limits what comes before the first file is moved back, above all the rewriting of GiST indexes. It is
// half of the default timeout of a promotion.
const prepareWait = 15 * time.Second

// RunHook is the body of the hook, and returns its exit code. PostgreSQL runs it in the data directory, and logs its
// output.
func RunHook(ctx context.Context, restartFile string, log io.Writer) (code int) {
	moved, err := restoreHere(ctx)
	switch _, moving := os.Lstat(movingFile); {
	case moving == nil:
		fmt.Fprintf(log,
			"pgsqlms: only a part of the unlogged tables' files is back, so the server must start again: %v\n", err)
		return 1
	case err != nil:
		fmt.Fprintf(log, "pgsqlms: unlogged tables stay empty: %v\n", err)
	case moved:
		fmt.Fprintln(log, "pgsqlms: unlogged tables have the rows of the last shutdown again")
	}
	if err := runConfigured(ctx, restartFile); err != nil {
		fmt.Fprintf(log, "pgsqlms: the configured %s has failed: %v\n", Hook.Setting, err)
	}
	return 0
}

// runConfigured runs the administrator's own recovery_end_command, if there is one.
func runConfigured(ctx context.Context, restartFile string) error {
	line, err := Hook.Configured(ctx)
	if err != nil || line == "" {
		return err
	}
	result, err := runner.Run(ctx, runner.Cmd{
		Path: "/bin/sh", Args: []string{"-c", strings.NewReplacer("%%", "%", "%r", restartFile).Replace(line)},
		Dir: ".", Inherited: os.Environ(), Stdout: os.Stdout, Stderr: os.Stderr,
	})
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("it exited with %d", result.Code)
	}
	return err
}

// restoreHere moves the kept files back for the server in the working directory, if there are any.
func restoreHere(ctx context.Context) (moved bool, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, prepareWait, fmt.Errorf("it has taken more than %s", prepareWait))
	defer cancel()
	n, err := readNote(".")
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	dataDir, dirErr := os.Getwd()
	program, _, serverErr := hook.Server()
	if err := errors.Join(err, dirErr, serverErr); err != nil {
		return false, err
	}
	self := runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	i := pg.New(pg.Config{BinDir: filepath.Dir(program), PGData: dataDir, User: self})
	if err := n.fits(ctx, i); err != nil {
		return false, err
	}
	return true, inDatabases(i, func(dirs []string) error { return n.restore(ctx, dataDir, dirs) })
}

// fits returns an error unless the promotion continues the WAL right after the shutdown to which the files belong. The
// new timeline is in pg_control by now, and its history says where it has begun.
func (n note) fits(ctx context.Context, i *pg.Instance) error {
	control, err := i.Control(ctx)
	if err != nil {
		return err
	}
	if control.Checksums != n.Checksums {
		return errors.New("data checksums were turned on or off since their files were kept")
	}
	h, err := i.History(control.LatestTimeline())
	if err != nil {
		return err
	}
	if began := h.Parent(); began != (wal.Ancestor{Timeline: n.end().Timeline, End: n.end().LSN}) {
		return fmt.Errorf("their files belong to %s on timeline %d, and the recovery has ended at %s on timeline %d",
			n.end().LSN, n.Timeline, began.End, began.Timeline)
	}
	return nil
}

// restore moves all files back. Whatever can fail for a cause in the files comes before the first of them is moved, and
// only that part ends with ctx.
func (n note) restore(ctx context.Context, dataDir string, dirs []string) error {
	var kept []database
	count := 0
	for _, dir := range dirs {
		names, err := safefile.ListNames(filepath.Join(dir, keptDir))
		if err = unlessMissing(err); err != nil {
			return err
		}
		if len(names) > 0 {
			kept, count = append(kept, database{dir, names}), count+len(names)
		}
	}
	if count != n.Files {
		return fmt.Errorf("found %d kept files, expected %d", count, n.Files)
	}
	for _, d := range kept {
		if err := d.resetGiST(ctx); err != nil {
			err = fmt.Errorf("their GiST indexes could not be rewritten: %w", err)
			return errors.Join(err, safefile.RemoveDurably(filepath.Join(dataDir, noteFile)))
		}
	}
	if err := os.Rename(filepath.Join(dataDir, noteFile), filepath.Join(dataDir, movingFile)); err != nil {
		return err
	}
	for _, d := range kept {
		if err := d.moveBack(); err != nil {
			return err
		}
	}
	return os.RemoveAll(filepath.Join(dataDir, markDir))
}

// moveBack replaces the empty relations by the kept files. It flushes the directory, which no checkpoint would do.
func (d database) moveBack() error {
	kept := filepath.Join(d.dir, keptDir)
	for _, name := range d.files {
		if err := os.Rename(filepath.Join(kept, name), filepath.Join(d.dir, name)); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(kept), safefile.SyncDirectory(d.dir))
}
