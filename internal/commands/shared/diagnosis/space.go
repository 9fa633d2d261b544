package diagnosis

import (
	"fmt"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// The codes of a volume of the data, the WAL or a tablespace that is short of space or inodes.
const (
	diskSpace Code = "disk-space"
	inodes    Code = "inodes"

	SpaceCheck = "free space"
)

var spaceConditions = []Condition{
	{Code: diskSpace, Check: SpaceCheck, Shown: InStatus | InCheck | InAlerts, Blocks: WarnsSwitchover,
		Also: []Condition{{
			Code:    inodes,
			Meaning: "A volume has less than 5 % of its inodes free",
			Remedy:  "Remove files that are not PostgreSQL's, or enlarge the volume",
		}},
		Meaning: "A volume has less than 15 % free. Below 5 %, the notice becomes a problem",
		Remedy:  "Free some space, or enlarge the volume. Remove nothing in `pg_wal`",
		OfNode: func(d *Diagnosis, v *Node) (found []Case) {
			if v.Here && d.Details.Asked { // check has measured it just now
				return nil
			}
			for _, s := range d.SelfTestOf(v.Name).LowSpace {
				found = append(found, Shortages(s)...)
			}
			return found
		}},
}

// HasFullVolume reports whether writes to one of a node's volumes fail.
func (d *Diagnosis) HasFullVolume(node string) bool {
	return slices.ContainsFunc(d.SelfTestOf(node).LowSpace, datadir.Space.IsFull)
}

func SpaceText(s datadir.Space) string {
	return fmt.Sprintf("%s of %s free at %s", console.Bytes(s.Free), console.Bytes(s.Total), s.Path)
}

// Shortages returns the findings about one volume; none if it has enough space and inodes.
func Shortages(s datadir.Space) (found []Case) {
	state, blocks := "a volume is nearly full: ", Blocks(0)
	if s.IsFull() {
		state, blocks = "a volume is full: ", BlocksService
	}
	add := func(code Code, level Level, text string, percent int, todo string) {
		found = append(found, Case{Code: code, Blocks: blocks,
			Check: SpaceCheck, Level: level, Found: text, Expected: fmt.Sprintf("%d %% or more", percent), ToDo: todo})
	}
	todo := "free disk space, or enlarge the file system: df " + shell.Word(s.Path) +
		"; in pg_wal remove nothing by hand"
	switch {
	case s.HasLessThan(datadir.NearlyFullPercent):
		add(diskSpace, LevelError, state+SpaceText(s), datadir.LowPercent, todo)
	case s.HasLessThan(datadir.LowPercent):
		add(diskSpace, LevelWarning, "disk space is low: "+SpaceText(s), datadir.LowPercent, todo)
	}
	if s.LacksInodes() {
		add(inodes, LevelError, fmt.Sprintf("%s%d of %d inodes free at %s", state, s.FreeFiles, s.Files, s.Path),
			datadir.NearlyFullPercent, "df -i "+shell.Word(s.Path))
	}
	return found
}
