package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
	"pgsqlms/internal/recordfile"
	"pgsqlms/metadata"
)

// Each node stores the newest record that it has seen, and its votes, on its own disk. A process of its own writes the file:
// one that waits for a hung disk cannot be ended, and Pacemaker would count the action as failed.

// storeAction is the first argument of that process. It is no action of Pacemaker's.
const storeAction = "store-record"

// The variables in which it gets the file's content before and after.
const (
	storedBefore = "PGSQLMS_STORED_BEFORE"
	storedAfter  = "PGSQLMS_STORED_AFTER"
)

// exitChanged is that process's exit code for recordfile.ErrChanged.
const exitChanged = ocf.ErrArgs

// storeWait bounds the wait for the disk.
const storeWait = 2 * time.Second

func recordFile(environ []string, resource string) recordfile.File {
	name := past.FileName(resource) + ".record"
	return recordfile.File{
		Path: cmp.Or(command.Variable(environ, recordfile.DirVariable), recordfile.DefaultDir) + "/" + name,
		Copy: cmp.Or(command.Variable(environ, "HA_RSCTMP"), past.DefaultRecentDir) + "/pgsqlms-" + name,
	}
}

// storeRecord is that process.
func storeRecord(p Process, req ocf.Request) ocf.ExitCode {
	err := recordFile(p.Environ, req.Instance).Replace(command.Variable(p.Environ, storedBefore), command.Variable(p.Environ, storedAfter))
	switch {
	case err == nil:
		return ocf.Success
	case errors.Is(err, recordfile.ErrChanged):
		return exitChanged
	}
	fmt.Fprintln(p.Stderr, err)
	return ocf.ErrGeneric
}

// storage is this node's file.
type storage interface {
	Read() (election.Stored, error)
	IsCopied() bool
	Replace(ctx context.Context, before, after string) error
}

// diskStorage has the file written by a process of its own.
type diskStorage struct {
	recordfile.File
	program, resource string
}

func (d diskStorage) Replace(ctx context.Context, before, after string) error {
	result, err := command.Within(ctx, 0, func() (command.Result, error) {
		return command.Run(ctx, command.Cmd{Path: d.program, Args: []string{storeAction}, Env: []string{
			"OCF_RESOURCE_INSTANCE=" + d.resource, storedBefore + "=" + before, storedAfter + "=" + after,
			recordfile.DirVariable + "=" + filepath.Dir(d.Path), "HA_RSCTMP=" + filepath.Dir(d.Copy),
		}})
	})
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

// stored is what this node has on its disk. A file that cannot be read counts as none.
func (a *agent) stored() election.Stored {
	s, err := a.disk.Read()
	if err != nil {
		a.log.Debugf("this node's own copy of the record cannot be read: %v", err)
	}
	return s
}

// store changes it, and returns when that is flushed. The first start after a boot also has it copied, so that no monitor reads the disk.
// After an error the result is what should have been stored.
func (a *agent) store(ctx context.Context, change func(election.Stored) election.Stored) (after election.Stored, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeWait)
	defer cancel()
	var last error
	err = poll(ctx, pollEvery, func() (bool, error) {
		before := a.stored()
		after, last = change(before), nil
		if from, to := recordfile.Encode(before), recordfile.Encode(after); (from != to || !a.disk.IsCopied() && a.req.Action == metadata.Start) && a.req.Node() != "" { // a person's call changes nothing
			if last = a.disk.Replace(ctx, from, to); last == nil {
				a.remember(func(m *memory) { m.Unstored = "" })
			}
		}
		return !errors.Is(last, recordfile.ErrChanged), nil
	})
	if err = cmp.Or(last, err); err != nil {
		err = fmt.Errorf("this node cannot store the record on its disk: %w", err)
		a.remember(func(m *memory) { m.Unstored = err.Error() })
		return after, err
	}
	return after, nil
}

// storeOrWarn is store for what a list that the agent keeps relies on. With the administrator's own list an election loses
// nothing for want of it, as long as the CIB keeps the record.
func (a *agent) storeOrWarn(ctx context.Context, change func(election.Stored) election.Stored) (election.Stored, error) {
	s, err := a.store(ctx, change)
	if err != nil && (!a.keepsList() || !a.conf.SyncGuard) {
		a.log.Warnf("only the CIB keeps the cluster's record here: %v", err)
		return s, nil
	}
	return s, err
}

// storeTrouble is the node's status while it cannot store the record, and gives no vote for that reason; otherwise it is empty.
func (a *agent) storeTrouble() string {
	if why := a.remembered().Unstored; why != "" && a.keepsList() {
		return "gives no vote" + ocf.HelpMark + "repair this: " + why
	}
	return ""
}

func seeing(r election.Record) func(election.Stored) election.Stored {
	return func(s election.Stored) election.Stored { return s.Seeing(r) }
}
