package assess

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// inPlaceCommand returns the remedy for data that cannot be repaired beside the data directory.
func (j *checker) inPlaceCommand() string {
	if j.options.Clone { // without it, a standby that streams has nothing to repair
		return "pgsqlms rejoin --clone --in-place"
	}
	return "pgsqlms rejoin --in-place"
}

// worksInPlace reports whether the data directory is repaired where it is. Only such a rejoin can finish an interrupted
// one, or remove leftovers beside a directory that cannot be moved.
func (j *checker) worksInPlace() bool {
	d := j.DataDirState
	return j.options.InPlace || d.Changed || j.Way == BySweep && d.Aside == "" && (len(d.Mounted) > 0 || !d.Writable)
}

// roomInPlace checks the requirements of a rejoin in place.
func (j *checker) roomInPlace() {
	const check = "directory"
	d := j.DataDirState
	j.NoCopy = true
	if j.options.Backup {
		j.Fail("backup-in-place", "backup", "", "the data are repaired in place",
			"a copy from the primary: a backup is restored beside the data only", "leave --from-backup out")
	}
	if why, todo := InPlaceObstacle(d.Layout); why != "" {
		j.Fail("in-place-impossible", check, "", why, "a layout that allows a repair in place", todo)
	}
	if d.Unreadable != "" && j.Way == ByRewind {
		j.Fail("directory-unreadable", check, "", UnreadableText(j.Instance.User.Name, d.Unreadable),
			"the right to do so: pg_rewind would fail, and everything be copied",
			GiveToUser(j.Instance.User.Name, d.Unreadable))
	}
	j.ownFiles()
	j.volume()
	j.volumesInPlace()
	j.selectWAL()
	j.ExtraDisk = j.SavedWAL.Bytes(d.WAL) + d.Own
	if !d.Changed {
		j.must("no-room", "space", d.Free+d.Left >= j.ExtraDisk, console.Bytes(d.Free+d.Left)+" are free",
			"about "+console.Bytes(j.ExtraDisk)+" in "+ParentOf(d.DataDir)+", for this node's own files and WAL",
			"free disk space, or add --discard-old")
	}
	var todo string
	if j.NoClone, todo = j.inPlaceCloneObstacle(); j.NoClone != "" && j.Way == ByClone {
		j.Fail("copy-impossible", check, "", j.NoClone, "a place for a new copy", todo)
	}
	if j.Way == ByClone {
		j.Bytes, _ = j.copySize()
	}
}

// volumesInPlace refuses to write where a volume may belong that is not mounted: it would hide a part of the new data
// later.
func (j *checker) volumesInPlace() {
	const code, check = "volume-not-mounted", "volume"
	const expected = "the volume: once it is mounted, its old files would take the place of new ones"
	d := j.DataDirState
	for _, point := range d.LostMounts {
		j.Fail(code, check, "", "nothing is mounted at "+point+", as it was when the rejoin began", expected,
			"mount "+shell.Word(point)+"; or, if the volume no longer exists: "+
				shell.As(j.Instance.User.Name, "rm", d.Work+"/"+newdata.VolumesFile))
	}
	switch {
	case len(d.VacantMount) > 0:
		j.notMounted(d.VacantMount[0], expected)
	case d.Vacant != "" && !j.options.Clone:
		j.Fail(code, check, "", d.Vacant+" has none of this instance's files", expected,
			"mount it; or, if the disk is a new one, add --clone")
	}
}

// InPlaceObstacle returns why nothing can be repaired in place, and the remedy; "" if it can.
func InPlaceObstacle(d newdata.Layout) (why, todo string) {
	if parent := ParentOf(d.DataDir); d.Closed {
		return parent + " belongs to another user or group, and the work directory cannot be made there",
			"move the data below a directory of PostgreSQL's user, or below one that only root can write to"
	}
	if points := d.MountsInOwnFiles(); len(points) > 0 {
		return points[0] + " is a mount point", "mount it elsewhere, and make " + shell.Word(points[0]) +
			" a link to it"
	}
	if d.NestedLink != "" {
		return d.NestedLink + " is a link into the data directory",
			"move what it leads to out of the data directory, and correct the link"
	}
	if d.SharedSpace != "" {
		return d.SharedSpace + " has more than this instance's tablespace",
			"move the rest away: pg_rewind would remove it"
	}
	if d.OtherInWAL != "" {
		return d.OtherInWAL + " is not PostgreSQL's", "move it out of pg_wal: a repair would remove it"
	}
	return "", ""
}

// inPlaceCloneObstacle returns why pg_basebackup cannot replace the data in place, and the remedy; "" if it can.
func (j *checker) inPlaceCloneObstacle() (why, todo string) {
	d := j.DataDirState
	if points := d.MountsAgainstClone(); len(points) > 0 {
		return points[0] + " is a mount point, which pg_basebackup cannot fill", "rejoin by hand (docs/recovery.md)"
	}
	if j.SQLErr != nil {
		return j.Source + " does not say where its tablespaces are: " + console.FirstLine(j.SQLErr),
			"try again; pgsqlms check; pg_hba.conf on " + j.Source
	}
	for _, dir := range slices.Sorted(maps.Values(j.UpstreamSQL.Locations)) {
		if strings.HasSuffix(dir, `\`) {
			// in --tablespace-mapping it would escape the equals sign, and cannot be escaped itself
			return "the tablespace " + dir + " of " + j.Source + " ends in a backslash, which pg_basebackup cannot map",
				"rejoin by hand (docs/recovery.md)"
		}
	}
	if j.UpstreamSQL.Tablespaces > 0 || !d.Sized { // how much goes to which volume is not known
		return "", ""
	}
	size := d.Size
	if j.Way == ByClone { // a rewind does not wait for the primary's size
		size, _ = j.copySize()
	}
	if free := d.FreeInside + d.Size; free < size+Slack {
		return fmt.Sprintf("%s would be free without the old data, and about %s are needed", console.Bytes(free),
			console.Bytes(size+Slack)), "free disk space"
	}
	return "", ""
}

// selectWAL chooses the WAL that is saved: that after the fork, or all if the data could not be compared with the
// primary's.
func (j *checker) selectWAL() {
	switch {
	case j.options.Discard || j.DataDirState.Changed:
	case j.diverged != nil:
		j.SavedWAL = newdata.WALSelection{Diverged: true, From: j.diverged.Left.LSN}
	case j.Damaged() || !j.streaming && j.notCompared() != "":
		j.SavedWAL = newdata.WALSelection{Diverged: true}
	}
}

// copyRate is the speed, in bytes a second, by which a plan estimates the time of a copy. The plan names it, since it
// is only a guess.
const copyRate = 200 << 20

// muchCheaper is the least number of bytes that a rewind in place must save for a plan to name it.
const muchCheaper = 1 << 30

// expectedRate is copyRate, or the limit of a clone if that is lower.
func (j *checker) expectedRate() uint64 {
	if j.Way == ByClone && j.Backup == "" && j.options.MaxRate > 0 {
		return min(copyRate, j.options.MaxRate)
	}
	return copyRate
}

// estimate describes the time and the disk space that the new data take.
func (j *checker) estimate() {
	d, rate := j.DataDirState, j.expectedRate()
	took := time.Duration(float64(j.Bytes) / float64(rate) * float64(time.Second))
	copying := fmt.Sprintf("about %s for copying %s at %s/s", console.Duration(took), console.Bytes(j.Bytes),
		console.Bytes(rate))
	switch {
	case j.Bytes > 0:
		j.Seconds = uint64(math.Ceil(took.Seconds()))
	case j.NoCopy && j.Way == ByRewind:
		copying = "the time of pg_rewind, which fetches what has changed since the fork"
	default:
		return
	}
	switch {
	case j.InPlace:
	case j.NoCopy || j.DropFirst:
		j.ExtraDisk = d.Own
	default:
		j.ExtraDisk = j.Bytes + d.Own
	}
	space := "no"
	if j.ExtraDisk > 0 {
		space = console.Bytes(j.ExtraDisk)
	}
	j.Cost = []string{copying + "; " + space + " more disk space"}
	if j.Way == ByRewind {
		j.estimateFetchedWAL()
	}
	if why, _ := InPlaceObstacle(d.Layout); j.NoCopy || j.Way != ByRewind || why != "" {
		return
	}
	saved := newdata.WALSelection{Diverged: true, From: j.diverged.Left.LSN}.Bytes(d.WAL)
	if j.Bytes > muchCheaper+saved && j.Bytes > 10*saved {
		j.Cost = append(j.Cost, j.inPlaceCommand()+" needs no copy: it keeps only this node's WAL since the fork, "+
			console.Bytes(saved))
	}
}

// estimateFetchedWAL adds the primary's WAL files to the cost of a rewind.
func (j *checker) estimateFetchedWAL() {
	own := newdata.WALSelection{Diverged: true}.Bytes(j.DataDirState.WAL)
	switch theirs, err := j.UpstreamWAL.Get(); {
	case maybe.Failure(err) != nil:
		j.Warn("room-unknown", "space", "", "the size of pg_wal on "+j.Source+" is not known: "+console.FirstLine(err),
			"room for it here: pg_rewind fetches those files", "")
	case err == nil && theirs > own:
		j.Cost = append(j.Cost, "pg_wal grows by up to "+console.Bytes(theirs-own)+
			", because pg_rewind fetches the WAL files of "+j.Source)
	}
}
