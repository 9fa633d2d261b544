package unlogged

import (
	"bytes"
	"fmt"
	"path/filepath"

	"pgsqlms/internal/pg/safefile"
)

const (
	// prewarmFile lists the blocks that the extension pg_prewarm reads after a start. Its first line is their number,
	// as in <<2>>. Each further one has the OIDs of a database and a tablespace, a relation's file number, a fork and a
	// block.
	prewarmFile = "autoprewarm.blocks"

	maxPrewarmFile = 2 << 30 // a line of some 30 bytes for each buffer of 8 kB
)

// keepFromPrewarm takes the unlogged relations out of pg_prewarm's list. Its worker may still run at the promotion. It
// would read the empty files that exist for a moment then, and their pages would stay in the shared buffers.
func keepFromPrewarm(dataDir string, found []database) error {
	path := filepath.Join(dataDir, prewarmFile)
	text, err := safefile.Read(path, maxPrewarmFile)
	if err != nil {
		return unlessMissing(err)
	}
	type relation struct{ database, number string }
	isUnlogged := map[relation]bool{}
	for _, d := range found {
		for _, name := range d.files {
			isUnlogged[relation{d.oid(), relationOf(name)}] = true
		}
	}
	_, blocks, _ := bytes.Cut(text, []byte("\n"))
	others, count := blocks[:0], 0
	for line := range bytes.Lines(blocks) {
		if f := bytes.Split(line, []byte(",")); len(f) > 2 && !isUnlogged[relation{string(f[0]), string(f[2])}] {
			others, count = append(others, line...), count+1
		}
	}
	return safefile.Replace(path, fmt.Sprintf("<<%d>>\n%s", count, others), 0o600)
}
