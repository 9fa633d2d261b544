package follow

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/runner"
)

// A trial starts postgres several times, which a slow machine may never finish within a monitor. Try then makes the
// trials without haste, and leaves their verdicts for the next Run. Only Run edits files, so no action meets an edit of
// another process.

// verdictLife is how long a verdict holds. A rejected change may pass when a library has been installed.
const verdictLife = time.Minute

// verdict is the result of a trial.
type verdict struct {
	Of      string        `json:"of"` // a checksum of the files, before and after the edits
	At      time.Time     `json:"at"`
	Refused settings.List `json:"refused,omitempty"`
	Failure string        `json:"failure,omitempty"`
}

// Try makes the trials of the open changes, and stores their verdicts.
func Try(ctx context.Context, i *pg.Instance, m Member) error {
	n := &node{Member: m, db: i, storesVerdicts: true}
	if err := n.load(); err != nil {
		return err
	}
	_, ofSettings := n.applySettings(ctx)
	_, ofAccess := n.applyAccess(ctx)
	return errors.Join(ofSettings, ofAccess)
}

// tried returns the stored verdict on the edits of a part, or else that of the trial.
func (n *node) tried(
	ctx context.Context, of part, p *pass, trial func() (settings.List, error),
) (settings.List, error) {
	sum := sha256.New()
	for _, path := range p.edited() {
		fmt.Fprintf(sum, "%q %q %q", path, p.onDisk[path], joinLines(p.lines[path]))
	}
	path, key := fmt.Sprintf("%s.tried-%v", n.Path, of), fmt.Sprintf("%x", sum.Sum(nil))
	var v verdict
	if text, err := os.ReadFile(path); err == nil && json.Unmarshal(text, &v) == nil {
		if v.Of == key && time.Since(v.At).Abs() < verdictLife {
			return v.Refused, v.err()
		}
	}
	refused, err := trial()
	if !n.storesVerdicts || ctx.Err() != nil {
		return refused, err
	}
	if v = (verdict{Of: key, At: time.Now(), Refused: refused}); err != nil {
		v.Failure = err.Error()
	}
	text, _ := json.Marshal(v) // strings and a time have no error
	return refused, errors.Join(err, runner.ReplaceDurably(path, text))
}

func (v verdict) err() error {
	if v.Failure == "" {
		return nil
	}
	return errors.New(v.Failure)
}
