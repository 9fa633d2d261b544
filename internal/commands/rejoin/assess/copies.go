package assess

import (
	"fmt"

	"pgsqlms/internal/text/console"
)

// A repair that changes the data where they are leaves this node without a usable copy, until it is consistent again.
// If only the primary holds the WAL up to the fork, losing it in that time loses acknowledged commits.

// copies counts the other nodes that hold that WAL. With fewer than two, an automatic repair keeps a safety copy, and a
// person is warned.
func (j *checker) copies() {
	if j.Destroys = (j.NoCopy || j.DropFirst || j.DeltaRestore) && !j.DataDirState.Changed &&
		!j.Damaged(); !j.Destroys {
		return // the data stay, or are of no use already
	}
	switch {
	case j.diverged != nil:
		j.Fork = j.diverged.Left
	case j.Local.OK():
		j.Fork = j.Local.Report.End
	default:
		j.Fork = j.End
	}
	j.NoSafetyCopy = j.safetyCopyObstacle()
	if j.SoleCopy = len(StandbysWith(&j.Survey, j.Upstream, j.Fork.LSN)) == 0; !j.SoleCopy {
		return
	}
	if !j.options.Automatic {
		j.Warn("last-other-copy", "copies", j.Node, SoleCopyText(j.Source),
			"a second standby that streams, or a repair that keeps the old data",
			"start another standby first, or leave --in-place and --discard-old out")
		return
	}
	if j.NoSafetyCopy != "" {
		todo := "free disk space in " + ParentOf(j.DataDirState.DataDir)
		if !j.DataDirState.Files.Complete {
			todo = "try again when the storage is less busy"
		}
		j.Fail("no-room-for-way-back", "space", "", NoSafetyCopyText(j.NoSafetyCopy, j.Source),
			"a second standby that streams, or disk space for a copy of the data until this node streams",
			todo+", or start another standby; or take the risk: "+j.inPlaceCommand())
		return
	}
	j.SafetyCopy = true
}

// SoleCopyText says what a repair without a safety copy risks.
func SoleCopyText(source string) string {
	return "no node but " + source + " is known to hold this node's commits: if it is lost before this node streams, " +
		"acknowledged commits are lost for good"
}

// NoSafetyCopyText says why an automatic repair waits, given the reason against a copy.
func NoSafetyCopyText(why, source string) string {
	return why + ", and no node but " + source + " is known to hold this node's commits"
}

// safetyCopyObstacle returns why a copy of the data cannot be kept; "" if it can.
func (j *checker) safetyCopyObstacle() string {
	d := j.DataDirState
	if !d.Files.Complete {
		return "the size of the data is not known"
	}
	need := d.Files.Bytes + j.ExtraDisk + Slack
	if j.Way == ByClone && len(d.Mounted) == 0 { // the new data share the file system with the copy
		need += j.Bytes - min(j.Bytes, d.Files.Bytes)
	}
	if free := d.Free + d.Left; free < need {
		return fmt.Sprintf("no disk space for a copy of the data (%s free in %s, %s needed)", console.Bytes(free),
			ParentOf(d.DataDir), console.Bytes(need))
	}
	return ""
}
