package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
)

// Each node stores the newest record that it has seen, and its votes, on its own disk. A separate process writes the
// file: a process that waits for a hung disk cannot be killed, and Pacemaker would count the action as failed.

// The environment variables that pass it the file's old and new content.
const (
	beforeVariable = "PGSQLMS_STORED_BEFORE"
	afterVariable  = "PGSQLMS_STORED_AFTER"
)

// exitChanged is that process's exit code for recordfile.ErrChanged.
const exitChanged = ocf.ErrArgs

// StoreRecord is the main function of that process.
func StoreRecord(environ []string, resource string, stderr io.Writer) ocf.ExitCode {
	err := recordfile.Of(environ, resource).Replace(runner.Variable(environ, beforeVariable),
		runner.Variable(environ, afterVariable))
	switch {
	case err == nil:
		return ocf.Success
	case errors.Is(err, recordfile.ErrChanged):
		return exitChanged
	}
	fmt.Fprintln(stderr, err)
	return ocf.ErrGeneric
}

// localRecordFile writes the file through that process.
type localRecordFile struct {
	recordfile.File
	program  background.Program
	resource string
}

func (d localRecordFile) Replace(ctx context.Context, before, after string) error {
	result, err := d.program.Run(ctx, background.StoreRecord, runner.Cmd{Env: []string{
		"OCF_RESOURCE_INSTANCE=" + d.resource, beforeVariable + "=" + before, afterVariable + "=" + after,
		recordfile.DirVariable + "=" + filepath.Dir(d.Path), "HA_RSCTMP=" + filepath.Dir(d.Copy),
	}})
	switch {
	case err != nil:
		return err
	case result.Code == int(exitChanged):
		return recordfile.ErrChanged
	case result.Code != 0:
		return errors.New(strings.TrimSpace(result.Stderr))
	}
	return nil
}
