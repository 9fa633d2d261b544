package follow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// offeredFile is the copy of the log that other nodes read. Backups and pg_rewind leave out that directory's content.
const offeredFile = "pg_stat_tmp/pgsqlms.changes"

// maxLog is the size in bytes from which on a log is not read.
const maxLog = 64 << 20

// stored is what a node keeps in its file. Users have stored it, so the keys never change.
type stored struct {
	Log
	Open []ID `json:"open,omitempty"` // the changes that this node has yet to make

	Copied Heads `json:"copied,omitempty"` // the changes that its files had when they were copied from the primary

	// Items are those that were last seen in force. AsPrimary means that no other node has been seen as the primary
	// since this one was.
	Items     map[part][]Item `json:"items,omitempty"`
	AsPrimary bool            `json:"as_primary,omitempty"`
}

// OfClone returns the stored file for a node whose configuration is a copy of the primary's. It must not make the
// changes that were announced by then, since the primary may have undone one while nobody followed.
func OfClone(announced string) string { return stored{Copied: ParseHeads(announced)}.encode() }

// take merges another node's log, and opens the changes that are new to this node.
func (s *stored) take(other Log) {
	isCopied := func(id ID) bool { return id.Serial <= s.Copied[id.Timeline] }
	s.Open = append(s.Open, slices.DeleteFunc(s.merge(other), isCopied)...)
}

func (s stored) encode() string {
	text, _ := json.Marshal(s) // these types have no error
	return string(text)
}

// load takes a damaged file for an empty one: the other nodes have the log.
func (n *node) load() error {
	f, err := runner.OpenOwn(n.Path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		n.saved = n.stored.encode()
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxLog))
	if n.saved = string(text); json.Unmarshal(text, &n.stored) != nil {
		n.stored = stored{}
	}
	return err
}

// save stores what has changed, and offers the log to the other nodes.
func (n *node) save(ctx context.Context) error {
	if text := n.stored.encode(); text != n.saved {
		if err := errors.Join(ctx.Err(), os.MkdirAll(filepath.Dir(n.Path), 0o755)); err != nil {
			return err // after ctx has ended, a later action may be at work
		}
		if err := runner.ReplaceDurably(n.Path, []byte(text)); err != nil {
			return err
		}
		n.saved = text
	}
	if len(n.stored.Changes) == 0 {
		return nil
	}
	path, text := filepath.Join(n.db.Config().DataDir, offeredFile), stored{Log: n.stored.Log}.encode()
	return runner.AsUser(n.db.Config().User, func() error {
		if offered, _ := safefile.Read(path, maxLog); string(offered) == text {
			return nil
		}
		return safefile.ReplaceWithMode(path, text, 0o600)
	})
}

// fetch asks all other nodes at once, until this one has what is announced.
func (n *node) fetch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.FetchWait)
	defer cancel()
	type answer struct {
		log Log
		err error
	}
	answers := make(chan answer, len(n.Others))
	for _, other := range n.Others {
		go func() {
			log, err := n.logOf(ctx, other)
			if err != nil {
				err = fmt.Errorf("%s: %w", other, err)
			}
			answers <- answer{log, err}
		}()
	}
	var failed error
	for range n.Others {
		a := <-answers
		n.stored.take(a.log)
		if !n.stored.Heads.Lacks(n.Announced) {
			return nil
		}
		failed = errors.Join(failed, a.err)
	}
	return errors.Join(failed, errors.New("no node that answers has them"))
}

func (n *node) logOf(ctx context.Context, other string) (log Log, err error) {
	c, err := n.db.Conninfo(ctx)
	if err != nil {
		return log, err
	}
	if c.Empty() {
		return log, errors.New("primary_conninfo is not set")
	}
	conn, err := n.db.ConnectRemote(ctx, c.At(other))
	if err != nil {
		return log, err
	}
	defer conn.Close()
	text, err := conn.ReadFile(ctx, offeredFile, maxLog)
	if err == nil && len(text) > 0 && json.Unmarshal(text, &log) != nil {
		return Log{}, errors.New(offeredFile + " is damaged") // the parser's message may quote it
	}
	return log, err
}
