package settings

import (
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/shell"
)

// lateSteps cover what a start does after it has loaded its libraries. Each costs some processes, so it runs only if a
// changed setting begins with one of its prefixes.
var lateSteps = []struct {
	prefixes []string
	check    lateCheck
}{
	{logSettings, byValues(trialServer.checkLogFiles, logSettings...)},
	{slotSettings, byValues(trialServer.checkSlots, slotSettings...)},
	{[]string{preparedSetting}, byValues(trialServer.checkPrepared, preparedSetting)},
	{[]string{""}, trialServer.checkHugePages}, // any setting may enlarge the shared memory, also a library's
	{resourcePrefixes, trialServer.checkResources},
}

type lateCheck func(trialServer, context.Context) error

// checkLateSteps checks the steps that the changed settings affect.
func (s trialServer) checkLateSteps(ctx context.Context) error {
	for _, step := range lateSteps {
		affects := func(name string) bool { return beginsWithAny(name, step.prefixes) }
		if s.changed != nil && !slices.ContainsFunc(s.changed, affects) {
			continue
		}
		if err := step.check(s, ctx); err != nil {
			return err
		}
	}
	return nil
}

func beginsWithAny(text string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

// byValues returns a check that stands in for a step which would write to the running server's files. It gets the
// values of the named settings, and runs as the system user.
func byValues(check func(trialServer, List) error, names ...string) lateCheck {
	return func(s trialServer, ctx context.Context) error {
		values, err := valuesWith(ctx, s.Config, s.dir, names...)
		if err != nil {
			return err
		}
		return runner.AsUser(s.User, func() error { return check(s, values) })
	}
}

// valuesWith returns the values that the instance would have with the postgresql.auto.conf in dir.
func valuesWith(ctx context.Context, c pg.Config, dir string, names ...string) (List, error) {
	c.StartOpts += " -c " + shell.Exact("data_directory="+dir)
	return pg.New(c).Settings(ctx, names...)
}

var slotSettings = []string{"max_replication_slots", "wal_level"}

// slotDatabase is the offset of the database's OID in a slot's file, which is 0 for a physical slot
// (ReplicationSlotOnDisk in slot.c).
const slotDatabase = 80

// logicalOnDemandMajor is the first version in which a logical slot turns logical decoding on under wal_level=replica.
const logicalOnDemandMajor = 19

// checkSlots checks that the server can restore its replication slots (RestoreSlotFromDisk in slot.c).
func (s trialServer) checkSlots(values List) error {
	dir := filepath.Join(s.DataDir, "pg_replslot")
	names, err := safefile.ListNames(dir)
	if err != nil {
		return err
	}
	major, _ := pg.New(s.Config).Version()
	needed := []string{"logical"}
	if major >= logicalOnDemandMajor {
		needed = []string{"replica", "logical"}
	}
	slots := 0
	for _, name := range names {
		state, err := safefile.Read(filepath.Join(dir, name, "state"), safefile.MaxSmall)
		if err != nil || strings.HasSuffix(name, ".tmp") { // not a slot, or one that is being created or dropped
			continue
		}
		slots++
		if len(state) >= slotDatabase+4 && binary.NativeEndian.Uint32(state[slotDatabase:]) != 0 &&
			!slices.Contains(needed, values["wal_level"]) {
			return rejected(
				[]string{fmt.Sprintf("the logical replication slot %q needs wal_level=%s", name, needed[0])})
		}
	}
	if !AtLeast(values["max_replication_slots"], slots) {
		return rejected(
			[]string{fmt.Sprintf("the node's replication slots need max_replication_slots=%d or more", slots)})
	}
	return nil
}

const preparedSetting = "max_prepared_transactions"

// checkPrepared checks that the server can restore the transactions that were prepared before its last checkpoint
// (restoreTwoPhaseData in twophase.c).
func (s trialServer) checkPrepared(values List) error {
	names, err := safefile.ListNames(filepath.Join(s.DataDir, "pg_twophase"))
	if err == nil && !AtLeast(values[preparedSetting], len(names)) {
		return rejected(
			[]string{fmt.Sprintf("the prepared transactions need %s=%d or more", preparedSetting, len(names))})
	}
	return err
}
