package newdata

import (
	"context"
	"encoding/hex"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/text/pattern"
)

// Trial has a primary open each of its files, with the functions and rights that pg_rewind uses. Nothing is read from
// them.
//
// Over SQL a FIFO looks like an empty file, and a backend that opens one waits for a writer, deaf to every request to
// end. So an empty file is opened only when it is known to be a regular one. If nothing else tells, the beginning of a
// base backup does. That costs a checkpoint, so a Trial that is repeated remembers the answer. The zero value is ready
// for use.
type Trial struct {
	kinds  map[emptyFile]emptyKind
	opened time.Time // when the relations were last found without an obstacle
}

// relationsTrusted is how long a repeated trial leaves the relations out. Only PostgreSQL makes those files, and
// 300,000 of them take seconds.
const relationsTrusted = time.Minute

// emptyFile is an entry of size 0. Its time of change tells it from a later one of that name.
type emptyFile struct{ path, changed string }

type emptyKind int

const (
	emptyUnknown emptyKind = iota
	emptyRegular
	emptySpecial
)

// The timeouts of a trial: for one query, which lists one directory at most, and for an immediate checkpoint.
const (
	trialQueryWait  = time.Minute
	trialBackupWait = 20 * time.Minute
)

// trialBatch is how many files one query opens; enoughObstacles is how many against a clone end the search.
const (
	trialBatch      = 200
	enoughObstacles = 5
)

// Run returns the obstacles on the server at c, whose role must have pg_rewind's rights. db is this node's instance.
func (t *Trial) Run(ctx context.Context, db *pg.Instance, c pg.Conninfo) ([]Obstacle, error) {
	bounded, cancel := context.WithTimeout(ctx, trialQueryWait)
	defer cancel()
	conn, err := db.ConnectRemote(bounded, c)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	s := sourceScan{conn: conn, trustsRelations: time.Since(t.opened) < relationsTrusted}
	if err = s.directory(ctx, "."); err == nil && len(s.found) == 0 && !s.trustsRelations {
		t.opened = time.Now()
	}
	if err != nil || len(s.empty) == 0 || len(AgainstClone(s.found)) > 0 {
		return s.found, err
	}
	listed := s.listedAsRegular(ctx)
	unlisted := slices.DeleteFunc(slices.Clone(s.empty), func(f emptyFile) bool { return listed[f.path] })
	if err := t.classify(ctx, db, c, unlisted); err != nil {
		return s.found, err
	}
	var regular []string
	for _, f := range s.empty {
		switch kind := t.kinds[f]; {
		case kind == emptySpecial:
			s.found = append(s.found, Obstacle{f.path, Special})
		case listed[f.path], kind == emptyRegular, Of(db).hasRegular(f.path): // the nodes are copies of each other
			regular = append(regular, f.path)
		default:
			s.found = append(s.found, Obstacle{f.path, Doubtful})
		}
	}
	err = s.open(ctx, regular)
	return s.found, err
}

// classify finds out the kinds of those empty files that a base backup reaches, unless they are known.
func (t *Trial) classify(ctx context.Context, db *pg.Instance, c pg.Conninfo, files []emptyFile) error {
	files = slices.DeleteFunc(files, func(f emptyFile) bool { return !isInBackup(f.path) })
	if !slices.ContainsFunc(files, func(f emptyFile) bool { _, known := t.kinds[f]; return !known }) {
		return nil
	}
	warnings, err := remote.BackupTrial{Stall: trialBackupWait}.Run(ctx, db.Client, c)
	if err != nil {
		return err
	}
	t.kinds = map[emptyFile]emptyKind{}
	for _, f := range files {
		t.kinds[f] = kindByWarnings(f.path, warnings)
	}
	return nil
}

// kindByWarnings tells an empty file's kind from what a base backup has left out. Below a link it has not looked.
func kindByWarnings(file string, warnings []string) emptyKind {
	if isNamedIn(warnings, file) {
		return emptySpecial
	}
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if isNamedIn(warnings, dir) {
			return emptyUnknown
		}
	}
	return emptyRegular
}

// IsLeftOut reports whether the warnings of a base backup name a path in the data directory, or a directory above it.
func IsLeftOut(file string, warnings []string) bool {
	return kindByWarnings(file, warnings) != emptyRegular
}

// quotationMarks enclose a path in the server's messages, in any of its languages.
const quotationMarks = "\"'«»“”„‘’「」 \u00a0"

// isNamedIn reports whether a warning has the path. One in a tablespace begins with the tablespace's own directory
// there.
func isNamedIn(warnings []string, file string) bool {
	spelled := "./" + file
	if parts := strings.SplitN(file, "/", 3); parts[0] == tablespaceDir && len(parts) == 3 {
		spelled = "/" + parts[2]
	}
	return slices.ContainsFunc(warnings, func(warning string) bool {
		_, after, found := strings.Cut(warning, spelled)
		return found && (after == "" || strings.IndexAny(after, quotationMarks) == 0)
	})
}

// hasRegular reports whether this node has a regular file at that path of its data directory.
func (d *DataDir) hasRegular(file string) (has bool) {
	_ = d.asUser(func() error {
		info, err := os.Stat(d.path(file))
		has = err == nil && info.Mode().IsRegular()
		return nil
	})
	return has
}

// sourceScan is one walk through a server's data directory.
type sourceScan struct {
	conn  *query.Conn
	found []Obstacle
	empty []emptyFile // not opened yet

	trustsRelations bool
}

func (s *sourceScan) rows(ctx context.Context, sql string, columns int) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, trialQueryWait)
	defer cancel()
	return s.conn.Rows(ctx, sql, columns)
}

// pathSQL returns an expression for a path. It is hexadecimal, because a file's name may have any bytes.
func pathSQL(file string) string {
	return "convert_from(decode('" + hex.EncodeToString([]byte(file)) + "', 'hex'), pg_client_encoding())"
}

// generatedName matches the names of the files that PostgreSQL creates empty among the data: those of relations,
// segments, archive_status and logical decoding. A power loss can leave the agent's own mark in archive_status empty,
// too.
var generatedName = pattern.New(
	`^(t?[0-9A-F_]+(_fsm|_vm|_init)?(\.\d+)?|[0-9A-F]+[.\w]*\.(ready|done|pgsqlms)|map-[-_0-9a-fA-F]+|xlogtemp\.\d+)$`)

// databaseDir matches the directory of a database. Nearly all files of an instance are its relations.
var databaseDir = pattern.New(`^(base|pg_tblspc/\d+/PG_[^/]+)/\d+$`)

// isRelationSQL is the condition that a name in such a directory is a relation's.
const isRelationSQL = "(ascii(name) BETWEEN 49 AND 57 AND ltrim(name, '0123456789.') IN ('', '_fsm', '_vm', '_init'))"

// entriesSQL returns a FROM clause with the names in a directory that are left to look at. It first has the server open
// a database's relations all at once, which is several times faster. If that fails, they are left too.
func (s *sourceScan) entriesSQL(ctx context.Context, dir string) string {
	all := pathSQL(dir) + " AS dir, pg_ls_dir(dir, true, false) AS name"
	if !databaseDir.MatchString(dir) {
		return all
	}
	if !s.trustsRelations {
		open := "SELECT count(pg_read_binary_file(dir || '/' || name, 0, 0, true)) FROM " + all + " WHERE "
		if _, err := s.rows(ctx, open+isRelationSQL, 1); err != nil {
			return all
		}
	}
	return "(SELECT dir, name FROM " + all + " WHERE NOT " + isRelationSQL + " OFFSET 0) AS others"
}

func (s *sourceScan) directory(ctx context.Context, dir string) error {
	rows, err := s.rows(ctx, "SELECT name, isdir, size = 0, change FROM "+s.entriesSQL(ctx, dir)+
		", pg_stat_file(dir || '/' || name, true) WHERE isdir IS NOT NULL ORDER BY 1", 4)
	if err != nil {
		return s.refused(dir, err)
	}
	var files, dirs []string
	for _, row := range rows {
		switch name, file := row[0], path.Join(dir, row[0]); {
		case row[1] == "t":
			dirs = append(dirs, file)
		case !isFetched(file):
		case row[2] == "f", isStartupFile(file), isData(topOf(file)) && generatedName.MatchString(name),
			archiversScratch.MatchString(file):
			files = append(files, file)
		case strings.HasPrefix(name, ".s.PGSQL.") && !strings.HasSuffix(name, ".lock"):
			s.found = append(s.found, Obstacle{file, Special})
		default:
			s.empty = append(s.empty, emptyFile{file, row[3]})
		}
	}
	err = s.open(ctx, files)
	for _, below := range dirs {
		if err == nil && !s.hasEnough() {
			err = s.directory(ctx, below)
		}
	}
	return err
}

func (s *sourceScan) hasEnough() bool { return len(AgainstClone(s.found)) >= enoughObstacles }

// open has the server open files. A query ends at its first error, so the files of a failed one are tried singly.
func (s *sourceScan) open(ctx context.Context, files []string) error {
	for batch := range slices.Chunk(files, trialBatch) {
		if s.openAll(ctx, batch...) == nil {
			continue
		}
		for _, file := range batch {
			if err := s.refused(file, s.openAll(ctx, file)); err != nil || s.hasEnough() {
				return err
			}
		}
	}
	return nil
}

func (s *sourceScan) openAll(ctx context.Context, files ...string) error {
	paths := make([]string, len(files))
	for n, file := range files {
		paths[n] = pathSQL(file)
	}
	_, err := s.rows(ctx, "SELECT count(pg_read_binary_file(file, 0, 0, true)) FROM unnest(ARRAY["+
		strings.Join(paths, ",")+"]) AS file", 1)
	return err
}

// refused notes the server's error about a file as an obstacle, and returns any other error.
func (s *sourceScan) refused(file string, err error) error {
	switch {
	case query.IsNoPrivilege(err):
		s.found = append(s.found, Obstacle{file, Unreadable})
	case query.IsServerError(err) && !query.IsTransient(err):
		s.found = append(s.found, Obstacle{file, Unopenable})
	default:
		return err
	}
	return nil
}

// listedAsRegular returns the files of log_directory and pg_wal, of which the server lists only regular ones. A role
// without pg_monitor gets none.
func (s *sourceScan) listedAsRegular(ctx context.Context) map[string]bool {
	listed := map[string]bool{}
	for _, sql := range []string{
		"SELECT current_setting('log_directory') || '/' || name FROM pg_ls_logdir() WHERE " +
			"current_setting('logging_collector')::bool AND size = 0",
		"SELECT 'pg_wal/' || name FROM pg_ls_waldir() WHERE size = 0",
	} {
		rows, _ := s.rows(ctx, sql, 1)
		for _, row := range rows {
			listed[path.Clean(row[0])] = true
		}
	}
	return listed
}
