package diagnosis

import (
	"fmt"

	"pgsqlms/internal/console"
	"pgsqlms/metadata"
)

// repairNeeds checks that this node's data could be repaired automatically, if the parameter repair asks for that. The
// settings that pg_rewind needs are checked in any case.
func (j *checker) repairNeeds() {
	const check = "repair"
	n := j.Repair
	if n.Allowed == "" || n.Allowed == metadata.RepairOff {
		return
	}
	setting := metadata.Repair + "=" + n.Allowed
	if n.Err != nil {
		j.warn("repair-unasked", check, j.Node, "the primary accepts no SQL from this node: "+console.FirstLine(n.Err), "an answer: "+setting+" needs pg_rewind, which asks by SQL", "pgsqlms check; pg_hba.conf on the primary")
		return
	}
	j.add("repair-role", check, j.Node, n.Source.Allowed, LevelWarning, "the role in primary_conninfo "+map[bool]string{true: "may", false: "may not"}[n.Source.Allowed]+" run pg_rewind",
		"the right to call four functions, for "+setting, `docs/production.md, "The replication role"`)
	size, err := n.Size.Get()
	j.unanswered("repair-room-unasked", check, "whether there is room for a repair", err, "pgsqlms rejoin --clone --dry-run, on a standby, which waits longer for the primary's size")
	if err != nil || len(j.Space) == 0 {
		return
	}
	free := j.Space[0].Free // on the data directory's file system
	j.add("repair-room", check, j.Node, free > size+slack, LevelWarning, console.Bytes(free)+" are free for a repair",
		fmt.Sprintf("about %s, for old and new data: without them %s does nothing", console.Bytes(size+slack), setting), "make room, or remove old data: pgsqlms check")
}
