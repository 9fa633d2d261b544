package alert

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/sys/runner"
)

// markWait bounds the wait for another alert that holds the lock of the mark file.
const markWait = 2 * time.Second

// A mark file keeps the event IDs of the last promotions, because an alert may be repeated after later ones. It keeps
// only the latest serial, because a deleted record starts counting again.
const (
	keptEvents = 16
	maxMark    = 8192 // bytes; more than keptEvents need
)

// markOnce records that a hook is run for a promotion, and reports whether this is the first time. The mark is on disk
// before the hook runs, so an interrupted hook is not run again. A promotion that was reported before the record had
// its serial is recognized by its event, and the serial is added later. The directory belongs to this user. The file
// name is a hash of the resource and the hook, as neither is a valid file name.
func (a *alerter) markOnce(ctx context.Context, hook string, c roleChange) (first bool, err error) {
	if err := os.Mkdir(a.marks, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return false, err
	}
	if err := checkOwnership(a.marks); err != nil {
		return false, err
	}
	sum := sha256.Sum256([]byte(c.resource + "\x00" + hook))
	path := filepath.Join(a.marks, "told-"+hex.EncodeToString(sum[:8]))
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return false, err
	}
	defer f.Close()
	if err := lock(ctx, f); err != nil {
		return false, err
	}
	before, err := io.ReadAll(io.LimitReader(f, maxMark))
	if err != nil {
		return false, err
	}
	told := strings.FieldsFunc(string(before), func(r rune) bool { return r == '\n' })
	ids, first := mergeIDs(told, c.ids)
	if !first && len(ids) == len(told) {
		return false, nil
	}
	return first, errors.Join(f.Truncate(0), writeAtStart(f, strings.Join(ids, "\n")), f.Sync())
}

// mergeIDs returns the new content of a mark file, given its present IDs and those of a promotion: an eventID and
// perhaps a changeID. first reports whether the promotion is new.
func mergeIDs(told, ids []string) (all []string, first bool) {
	isTold := func(id string) bool { return slices.Contains(told, id) }
	events := slices.DeleteFunc(slices.Clone(told), func(id string) bool { return !isEventID(id) })
	switch {
	case !slices.ContainsFunc(ids, isTold):
		return append(events[max(0, len(events)+1-keptEvents):], ids...), true
	case len(events) > 0 && events[len(events)-1] == ids[0]:
		return append(told, slices.DeleteFunc(slices.Clone(ids[1:]), isTold)...), false
	}
	return told, false
}

func writeAtStart(f *os.File, text string) error {
	_, err := f.WriteAt([]byte(text), 0)
	return err
}

// lock takes an exclusive lock, which lasts until f is closed.
func lock(ctx context.Context, f *os.File) error {
	ctx, cancel := context.WithTimeout(ctx, markWait)
	defer cancel()
	for {
		err := runner.TryLockFile(f)
		if !runner.IsLocked(err) {
			return err
		}
		if runner.Pause(ctx, 10*time.Millisecond) != nil {
			return fmt.Errorf("%s: held by another process for %s", f.Name(), markWait)
		}
	}
}
