package settings

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// resourcePrefixes begin the settings that decide what a start asks of the kernel: memory, semaphores, files and I/O
// queues.
var resourcePrefixes = []string{
	"max_", "io_", "shared_", "huge_page", "dynamic_", "min_dynamic_", "autovacuum_max_workers",
	"autovacuum_worker_slots", "wal_buffers",
}

// besideServer let a postmaster set up its shared memory without harm to the running one. It takes little memory, and
// no huge pages. It leaves out the preloaded libraries, which may reset their files at that point, and loads the one
// that every standby needs.
var besideServer = []string{
	"shared_buffers=1MB", "wal_buffers=64kB", "max_locks_per_transaction=10", "max_pred_locks_per_transaction=10",
	"track_activity_query_size=100", "huge_pages=off", "shared_preload_libraries=libpqwalreceiver",
	"wal_consistency_checking=", "log_min_messages=warning",
}

// memoryShare is the part of the node's memory that a trial may allocate.
const memoryShare = 16

// checkResources lets the postmaster go on to its sockets, under the limits of a real start. It does not if that takes
// much memory.
func (s trialServer) checkResources(ctx context.Context) error {
	if most := physicalMemory() / memoryShare; s.memory > most {
		if reduced, err := s.start(ctx, runner.Run, slices.Concat(besideServer, untilMemory)); err != nil ||
			reduced > most {
			return err
		}
	}
	_, err := s.start(ctx, pg.New(s.Config).RunLimited, besideServer)
	return err
}

// hugePageSizeMajor is the first version that has huge_page_size.
const hugePageSizeMajor = 14

// checkHugePages compares the shared memory with all of the kernel's huge pages, since the running server frees its own
// before the next start.
func (s trialServer) checkHugePages(ctx context.Context) error {
	values, err := valuesWith(ctx, s.Config, s.dir, "huge_pages")
	if err != nil || values["huge_pages"] != "on" {
		return err
	}
	names := []string{"shared_memory_type"}
	if major, _ := pg.New(s.Config).Version(); major >= hugePageSizeMajor {
		names = append(names, "huge_page_size")
	}
	if values, err = valuesWith(ctx, s.Config, s.dir, names...); err != nil {
		return err
	}
	if values["shared_memory_type"] != "mmap" {
		return rejected([]string{"huge_pages=on needs shared_memory_type=mmap"})
	}
	kB, _ := strconv.ParseUint(values["huge_page_size"], 10, 64) // 0 without that setting
	pool, err := hugePagePool(kB)
	switch {
	case err != nil:
		return err
	case pool == 0:
		return rejected([]string{"huge_pages=on, and the node has no huge pages (vm.nr_hugepages)"})
	case pool < s.memory:
		return rejected([]string{"it needs " + console.Bytes(s.memory) + " of huge pages, and the node has " +
			console.Bytes(pool) + " (vm.nr_hugepages)"})
	}
	return nil
}

// hugePagePool returns the bytes that the kernel has, or may allocate, in huge pages of a size. 0 stands for the
// default size.
func hugePagePool(kB uint64) (bytes uint64, err error) {
	if kB == 0 {
		if kB, err = numberAfter("/proc/meminfo", "Hugepagesize:"); err != nil {
			return 0, err
		}
	}
	dir := fmt.Sprintf("/sys/kernel/mm/hugepages/hugepages-%dkB/", kB)
	reserved, err := numberAfter(dir+"nr_hugepages", "")
	more, moreErr := numberAfter(dir+"nr_overcommit_hugepages", "")
	return (reserved + more) * kB << 10, errors.Join(err, moreErr)
}

// numberAfter returns the number after a label in a file of the kernel's. It is 0 if the kernel lacks the file or the
// label.
func numberAfter(path, label string) (n uint64, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if _, rest, found := strings.Cut(string(text), label); err == nil && found {
		_, err = fmt.Sscan(rest, &n)
	}
	return n, err
}
