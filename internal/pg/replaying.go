package pg

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"syscall"

	"pgsqlms/internal/wal"
)

// Replaying is the file of the log that a running server replays, empty where none can be told. While it
// recovers from a crash it lets nobody in, and its startup process is the only one that has a file
// of pg_wal open. Once a WAL receiver writes, that one's file is the later of the two.
//
// Before the first one it has the kernel write each file of the data to the disk (SyncDataDirectory in fd.c), which takes
// minutes where there are very many. Meanwhile it is the absolute path of the one at which it is.
func (i *Instance) Replaying() (file string, err error) {
	found, err := i.Processes()
	if err != nil {
		return "", err
	}
	look := func() error {
		for _, pid := range found.Children {
			if open := i.openSegment(pid); open != "" && (file == "" || open[8:] < file[8:]) {
				file = open
			}
		}
		for _, pid := range found.Children {
			if kind, _ := parseTitle(i.title(pid)); file == "" && kind == Startup {
				file = i.walkedTo(pid)
			}
		}
		return nil
	}
	if err = look(); file == "" {
		err = i.asRunner(look) // where root may not look, as in a container
	}
	return file, err
}

func (i *Instance) openSegment(pid int) string {
	dir := filepath.Join(i.proc, strconv.Itoa(pid), "fd")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return ""
	}
	for _, e := range entries {
		path, err := os.Readlink(filepath.Join(dir, e.Name()))
		if err != nil {
			continue
		}
		if _, err := wal.TimelineOfSegment(filepath.Base(path)); err == nil {
			return filepath.Base(path)
		}
	}
	return ""
}

// walkedTo is the deepest path that a process has open which goes through a directory, and empty for any other process.
func (i *Instance) walkedTo(pid int) (path string) {
	base := filepath.Join(i.proc, strconv.Itoa(pid))
	entries, _ := os.ReadDir(filepath.Join(base, "fd"))
	var open, directories []string
	for _, e := range entries {
		if target, err := os.Readlink(filepath.Join(base, "fd", e.Name())); err == nil {
			open = append(open, target)
			if opensDirectory(filepath.Join(base, "fdinfo", e.Name())) {
				directories = append(directories, target)
			}
		}
	}
	for _, target := range open {
		if len(target) > len(path) && slices.ContainsFunc(directories, func(d string) bool { return strings.HasPrefix(target, d) }) {
			path = target
		}
	}
	return path
}

// opensDirectory reads the flags of an open file, see proc_pid_fdinfo(5). The file itself is not touched.
func opensDirectory(fdinfo string) bool {
	text, _ := os.ReadFile(fdinfo)
	var position, flags uint64
	_, err := fmt.Sscanf(string(text), "pos: %d\nflags: %o", &position, &flags)
	return err == nil && flags&syscall.O_DIRECTORY != 0
}

// ToReplay is how many bytes of the log pg_wal holds from that file on.
func (i *Instance) ToReplay(ctx context.Context, file string, segment uint64) (bytes uint64, err error) {
	t, err := wal.TimelineOfSegment(file)
	if err != nil || wal.SegmentSuffix(0, segment) == "" {
		return 0, fmt.Errorf("%q is no file of a log with segments of %d bytes", file, segment)
	}
	high, _ := strconv.ParseUint(file[8:16], 16, 32)
	low, _ := strconv.ParseUint(file[16:24], 16, 32)
	start := wal.LSN(high<<32 + low*segment)
	_, bytes, err = i.lastFile(ctx, wal.History{Timeline: t}, start, segment)
	return bytes, err
}

// Backlog is what a server that crashed has to replay: the bytes from the last checkpoint's redo location on, and
// the end of the last file that belongs to the log. The log ends somewhere in that file.
func (i *Instance) Backlog(ctx context.Context, c ControlData) (end wal.Position, bytes uint64, err error) {
	if c.Redo == 0 || wal.SegmentSuffix(0, c.Segment) == "" {
		return end, 0, fmt.Errorf("%s does not say where a replay begins", i.path("global/pg_control"))
	}
	history := i.newestFrom(wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint})
	before := uint64(c.Redo) % c.Segment
	end, bytes, err = i.lastFile(ctx, history, c.Redo-wal.LSN(before), c.Segment)
	if err != nil || end.LSN < c.Redo {
		return wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint}, 0, err
	}
	return end, bytes - min(before, bytes), nil
}

// filled is how many bytes of the file that begins there belong to the log, in whole pages. With archive_timeout most files
// may be all but empty: behind a switch their pages are zeros (CopyXLogRecordToWAL in xlog.c).
func (r *records) filled(file wal.LSN) uint64 {
	unused := func(page int) bool {
		_, _, err := r.header(file + wal.LSN(page)*walPage)
		return err != nil
	}
	pages := int(r.segment / walPage)
	if !unused(pages - 1) {
		return r.segment
	}
	return uint64(sort.Search(pages, unused)) * walPage
}

// lastFile is the end of the last file of the log, given the beginning of one of them. Each file says on its first page
// where it belongs; those that are there for later use name another place. bytes is what the files hold of the log.
func (i *Instance) lastFile(ctx context.Context, h wal.History, start wal.LSN, segment uint64) (end wal.Position, bytes uint64, err error) {
	end = wal.Position{Timeline: h.Timeline, LSN: start}
	err = i.asUser(func() error {
		files := &logFiles{ctx: ctx, dir: i.path("pg_wal"), segment: segment, history: h}
		defer files.close()
		r := &records{page: files.page, segment: segment}
		for {
			if _, _, err := r.header(end.LSN); err != nil {
				return ctx.Err() // else the log ends before
			}
			bytes += r.filled(end.LSN)
			end = wal.Position{Timeline: files.timeline, LSN: end.LSN + wal.LSN(segment)}
		}
	})
	return end, bytes, err
}
