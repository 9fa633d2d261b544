package check

import (
	"fmt"
	"path"
	"slices"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/text/console"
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
		todo := "correct the password here, or pg_hba.conf on the primary"
		if j.Primary == "" && !j.IsStandbySite() {
			todo = "pgsqlms status, because no node is the primary"
		}
		j.Warn("repair-unasked", check, j.Node, "the primary accepts no SQL from this node: "+console.FirstLine(n.Err),
			"an answer: "+setting+" needs pg_rewind, which asks by SQL", todo)
		return
	}
	j.Verify("repair-role", n.Source.Allowed, diagnosis.Finding{
		Check: check, Level: diagnosis.LevelWarning, Node: j.Node,
		Found: "the role in primary_conninfo " + map[bool]string{true: "may", false: "may not"}[n.Source.Allowed] +
			" run pg_rewind",
		Expected: "the right to call four functions, for " + setting,
		ToDo: "on the primary: " + initAgain + "; for a role of your own: " +
			"docs/manual-setup.md#a-replication-role-of-your-own",
	})
	if n.InPlace {
		j.repairRoomInPlace(setting)
		return
	}
	size, err := n.Size.Get()
	j.unanswered("repair-room-unasked", check, "whether there is disk space for a repair", err,
		"pgsqlms rejoin --clone --dry-run, on a standby, which waits longer for the primary's size")
	if err != nil || len(j.Space) == 0 {
		return
	}
	free := j.Space[0].Free // on the data directory's file system
	j.Verify("repair-room", free > size+assess.Slack, diagnosis.Finding{
		Check: check, Level: diagnosis.LevelWarning, Node: j.Node,
		Found: console.Bytes(free) + " are free for a repair",
		Expected: fmt.Sprintf("about %s, for old and new data: without them %s does nothing",
			console.Bytes(size+assess.Slack), setting),
		ToDo: "free disk space, or remove old data: pgsqlms check; or " + j.setInPlace(),
	})
}

// savedRoom is the space that a repair in place is expected to need beside the data: a few segments of diverged WAL.
const savedRoom = 64 << 20

// repairRoomInPlace checks the space in the data directory's parent, which may be on another volume.
func (j *checker) repairRoomInPlace(setting string) {
	if d, err := j.Repair.Layout.Get(); err == nil { // repairLayout reports the error
		parent := assess.ParentOf(d.DataDir)
		if files, err := j.Files.Get(); err == nil && len(j.others()) < 2 {
			j.Verify("repair-room", d.Free >= files.Bytes+assess.Slack, diagnosis.Finding{
				Check: "repair", Level: diagnosis.LevelWarning, Node: j.Node,
				Found: console.Bytes(d.Free) + " are free for a repair",
				Expected: fmt.Sprintf(
					"about %s in %s: with no second standby, %s waits until it can keep a copy of the data",
					console.Bytes(files.Bytes+assess.Slack), parent, setting),
				ToDo: "free disk space in " + parent + ", or add a node",
			})
			return
		}
		j.Verify("repair-room", d.Free >= savedRoom, diagnosis.Finding{
			Check: "repair", Level: diagnosis.LevelWarning, Node: j.Node,
			Found: console.Bytes(d.Free) + " are free for a repair",
			Expected: fmt.Sprintf("at least %s in %s, for the diverged WAL: without room for it %s does nothing",
				console.Bytes(savedRoom), parent, setting),
			ToDo: "free disk space in " + parent,
		})
	}
}

// setInPlace returns the command that has repairs work in place.
func (j *checker) setInPlace() string {
	return diagnosis.SetParameter(j.Resource, metadata.RepairInPlace, "true")
}

// repairLayout checks that mount points and links allow the kind of repair that is set.
func (j *checker) repairLayout(setting string) {
	const check = "repair"
	d, err := j.Repair.Layout.Get()
	j.unanswered("repair-layout-unasked", check, "whether the data directory can be repaired", err,
		"pgsqlms rejoin --clone --dry-run, on a standby")
	if err != nil {
		return
	}
	why, todo := besideObstacle(d, j.Instance.User.Name), j.setInPlace()
	if j.Repair.InPlace {
		why, todo = assess.InPlaceObstacle(d)
	}
	if points := d.MountsAgainstClone(); why == "" && len(points) > 0 {
		j.Warn("repair-layout", check, j.Node, points[0]+" is a mount point, which pg_basebackup cannot fill",
			"none but the data directory and pg_wal: otherwise an interrupted repair must be finished by hand",
			"mount that volume elsewhere")
	}
	if why == "" && d.Unreadable != "" {
		why, todo = assess.UnreadableText(j.Instance.User.Name, d.Unreadable),
			assess.GiveToUser(j.Instance.User.Name, d.Unreadable)
	}
	if why != "" {
		j.Warn("repair-layout", check, j.Node, why, "a data directory that can be repaired: "+setting+
			" does nothing on this node", todo)
	}
}

// besideObstacle returns why new data cannot be made beside the data directory; "" if they can.
func besideObstacle(d newdata.Layout, user string) string {
	switch {
	case len(d.Mounted) > 0:
		return d.Mounted[0] + " is a mount point"
	case !d.Writable:
		return assess.ParentOf(d.DataDir) + " cannot be written to by " + user
	}
	return assess.DataOutside(d.Elsewhere)
}

// copyableFiles names this node's files on which a repair or a join would fail. Any node may become the source or the
// target.
func (j *checker) copyableFiles() {
	const todo = "check again; it takes long with very many files"
	found, err := j.Files.Get()
	if j.SpaceErr == nil { // SpaceErr would have the same cause
		j.unanswered("files-unasked", assess.FilesCheck, "whether pg_rewind and pg_basebackup can copy all files", err,
			todo)
	}
	if err != nil {
		return
	}
	user, all := j.Instance.User.Name, found.Obstacles
	if d, err := j.Repair.Layout.Get(); err == nil { // repairLayout names that one
		all = slices.DeleteFunc(slices.Clone(all), func(o newdata.Obstacle) bool {
			return path.Join(d.DataDir, o.Path) == d.Unreadable
		})
	}
	for n, o := range all[:min(len(all), shownObstacles)] {
		text := o.Text(j.Instance.DataDir, user)
		if n == shownObstacles-1 {
			text = diagnosis.ObstaclesText(all[n:], j.Instance.DataDir, user)
		}
		j.Warn("file-in-the-way", assess.FilesCheck, j.Node, text, obstacleExpected(o), diagnosis.ObstacleToDo(o, user))
	}
	switch {
	case !found.Complete:
		j.notAsked("files-not-all-seen", assess.FilesCheck, j.Node, "there are too many files to try them all in time",
			"pgsqlms rejoin --clone --dry-run, on a standby, which tries them all")
	case len(found.Obstacles) == 0:
		j.Pass(assess.FilesCheck, j.Node, "pg_rewind and pg_basebackup can copy all files")
	}
}

// shownObstacles is how many files check names.
const shownObstacles = 10

func obstacleExpected(o newdata.Obstacle) string {
	switch {
	case o.Kind == newdata.ReadOnly, o.Kind == newdata.Stuck:
		return "files that a repair of this node can change"
	case o.StopsClone():
		return "files that PostgreSQL can read: otherwise no node can be repaired, or join, while this one is the " +
			"primary"
	}
	return "files that pg_rewind can copy: otherwise no node can be rewound while this one is the primary"
}
