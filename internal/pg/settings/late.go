package settings

import (
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/shell"
)

// lateSteps stand in for the steps of a start that come after the end of a trial. Each names the settings on which it depends.
var lateSteps = []struct {
	names []string
	check func(c pg.Config, values List) error
}{
	{[]string{"logging_collector", "log_directory"}, checkLogDirectory},
	{[]string{"max_replication_slots", "wal_level"}, checkSlots},
}

// checkLateSteps checks the steps that the changed settings affect, with the postgresql.auto.conf in dir.
func checkLateSteps(ctx context.Context, c pg.Config, dir string, changed []string) error {
	for _, step := range lateSteps {
		if !slices.ContainsFunc(step.names, func(name string) bool { return slices.Contains(changed, name) }) {
			continue
		}
		values, err := valuesWith(ctx, c, dir, step.names...)
		if err != nil {
			return err
		}
		if err := command.AsUser(c.User, func() error { return step.check(c, values) }); err != nil {
			return err
		}
	}
	return nil
}

// valuesWith returns the values that the instance would have with the postgresql.auto.conf in dir.
func valuesWith(ctx context.Context, c pg.Config, dir string, names ...string) (List, error) {
	c.StartOpts += " -c " + shell.Exact("data_directory="+dir)
	return pg.New(c).Settings(ctx, names...)
}

// slotDatabase is the offset of the database's OID in a slot's file, which is 0 for a physical slot (ReplicationSlotOnDisk in
// slot.c).
const slotDatabase = 80

// logicalOnDemandMajor is the first version in which a logical slot turns logical decoding on under wal_level=replica.
const logicalOnDemandMajor = 19

// checkSlots checks that the server can restore its replication slots (RestoreSlotFromDisk in slot.c).
func checkSlots(c pg.Config, values List) error {
	dir := filepath.Join(c.DataDir, "pg_replslot")
	names, err := safefile.ListNames(dir)
	if err != nil {
		return err
	}
	major, _ := pg.New(c).Version()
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
		if len(state) >= slotDatabase+4 && binary.NativeEndian.Uint32(state[slotDatabase:]) != 0 && !slices.Contains(needed, values["wal_level"]) {
			return rejected([]string{fmt.Sprintf("the logical replication slot %q needs wal_level=%s", name, needed[0])})
		}
	}
	if !AtLeast(values["max_replication_slots"], slots) {
		return rejected([]string{fmt.Sprintf("the node's replication slots need max_replication_slots=%d or more", slots)})
	}
	return nil
}
