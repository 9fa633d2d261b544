package operator

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// archiveWait bounds what an archive gets before the data are changed.
const archiveWait = 10 * time.Minute

// archive gives to the archive what this node had to archive as the primary and has not: the new primary may not have it. The
// repair goes on whatever becomes of that.
func (r *rejoiner) archive(ctx context.Context) {
	left := r.found.DataDirState.Unarchived
	if len(left) == 0 || !r.found.Archives {
		return
	}
	r.say("archive_command gets %s", filesNamed(left))
	ctx, cancel := context.WithTimeout(ctx, archiveWait)
	defer cancel()
	refused, err := r.found.Instance.Instance.Archive(ctx, left)
	r.v.Archived, r.v.Unarchived = len(left)-len(refused), refused
	if err != nil {
		r.say("not archived: %s", console.FirstLine(err))
	}
}

func filesNamed(names []string) string {
	text := console.Plural(len(names), "WAL file") + " that this node had not archived: " + names[0]
	if len(names) > 1 {
		text += " to " + names[len(names)-1]
	}
	return text
}

// archiveText is what is to be said of the log when the old data have been replaced.
func (v rejoinView) archiveText(e *console.Ending) {
	if v.Archived > 0 {
		e.Line("the archive has got %s of this node's", console.Plural(v.Archived, "WAL file"))
	}
	if len(v.Unarchived) > 0 {
		e.Line("archive_command did not take %s; the archive may have them", filesNamed(v.Unarchived))
	}
	switch {
	case v.Partial == "":
	case v.Kept == "":
		e.Line("the last WAL file of the old data was not complete, is in no archive, and is gone with them: %s", v.Partial)
	default:
		e.Line("the last WAL file of the old data is not complete, and in no archive: %s", v.Partial)
	}
}

// partial is the name of the file in which a log ends.
func partial(end wal.Position, control pg.ControlData) string {
	if end.IsZero() || control.Segment == 0 {
		return ""
	}
	return fmt.Sprintf("pg_wal/%08X%s", uint32(end.Timeline), wal.SegmentSuffix(end.LSN, control.Segment))
}
