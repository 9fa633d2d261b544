package diagnosis

import (
	"fmt"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg/rejoin"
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
	j.repairLayout(setting)
	if n.Err != nil {
		j.warn("repair-unasked", check, j.Node, "the primary accepts no SQL from this node: "+console.FirstLine(n.Err), "an answer: "+setting+" needs pg_rewind, which asks by SQL", "correct the password here, or pg_hba.conf on the primary")
		return
	}
	j.add("repair-role", check, j.Node, n.Source.Allowed, LevelWarning, "the role in primary_conninfo "+map[bool]string{true: "may", false: "may not"}[n.Source.Allowed]+" run pg_rewind",
		"the right to call four functions, for "+setting, `docs/production.md, "The replication role"`)
	if n.InPlace {
		j.repairRoomInPlace(setting)
		return
	}
	size, err := n.Size.Get()
	j.unanswered("repair-room-unasked", check, "whether there is disk space for a repair", err, "pgsqlms rejoin --clone --dry-run, on a standby, which waits longer for the primary's size")
	if err != nil || len(j.Space) == 0 {
		return
	}
	free := j.Space[0].Free // on the data directory's file system
	j.add("repair-room", check, j.Node, free > size+slack, LevelWarning, console.Bytes(free)+" are free for a repair",
		fmt.Sprintf("about %s, for old and new data: without them %s does nothing", console.Bytes(size+slack), setting), "free disk space, or remove old data: pgsqlms check; or "+j.setInPlace())
}

// savedRoom is the space that a repair in place is expected to need beside the data: a few segments of diverged WAL.
const savedRoom = 64 << 20

// repairRoomInPlace checks the space in the data directory's parent, which may be on another volume.
func (j *checker) repairRoomInPlace(setting string) {
	if d, err := j.Repair.Layout.Get(); err == nil { // repairLayout reports the error
		parent := parentOf(d.DataDir)
		if files, err := j.Files.Get(); err == nil && len(j.others()) < 2 {
			j.add("repair-room", "repair", j.Node, d.Free >= files.Bytes+slack, LevelWarning, console.Bytes(d.Free)+" are free for a repair",
				fmt.Sprintf("about %s in %s: with no second standby, %s waits until it can keep a copy of the data", console.Bytes(files.Bytes+slack), parent, setting),
				"free disk space in "+parent+", or add a node")
			return
		}
		j.add("repair-room", "repair", j.Node, d.Free >= savedRoom, LevelWarning, console.Bytes(d.Free)+" are free for a repair",
			fmt.Sprintf("at least %s in %s, for the diverged WAL: without room for it %s does nothing", console.Bytes(savedRoom), parent, setting),
			"free disk space in "+parent)
	}
}

// setInPlace returns the command that has repairs work in place.
func (j *checker) setInPlace() string {
	return SetParameter(j.Resource, metadata.RepairInPlace, "true")
}

// repairLayout checks that mount points and links allow the kind of repair that is set.
func (j *checker) repairLayout(setting string) {
	const check = "repair"
	d, err := j.Repair.Layout.Get()
	j.unanswered("repair-layout-unasked", check, "whether the data directory can be repaired", err, "pgsqlms rejoin --clone --dry-run, on a standby")
	if err != nil {
		return
	}
	why, todo := besideObstacle(d, j.Instance.User.Name), j.setInPlace()
	if j.Repair.InPlace {
		why, todo = inPlaceObstacle(d)
	}
	if points := d.MountsAgainstClone(); why == "" && len(points) > 0 {
		j.warn("repair-layout", check, j.Node, points[0]+" is a mount point, which pg_basebackup cannot fill",
			"none but the data directory and pg_wal: otherwise an interrupted repair must be finished by hand", "mount that volume elsewhere")
	}
	if why == "" && d.Unreadable != "" {
		why, todo = unreadableText(j.Instance.User.Name, d.Unreadable), giveToUser(j.Instance.User.Name, d.Unreadable)
	}
	if why != "" {
		j.warn("repair-layout", check, j.Node, why, "a data directory that can be repaired: "+setting+" does nothing on this node", todo)
	}
}

func unreadableText(user, path string) string {
	return path + " cannot be read by " + user
}

func giveToUser(user, path string) string {
	return "on every node, " + changeOfOwner(user, path)
}

// besideObstacle returns why new data cannot be made beside the data directory; "" if they can.
func besideObstacle(d rejoin.Layout, user string) string {
	switch {
	case len(d.Mounted) > 0:
		return d.Mounted[0] + " is a mount point"
	case !d.Writable:
		return parentOf(d.DataDir) + " cannot be written to by " + user
	}
	return dataOutside(d.Elsewhere)
}
