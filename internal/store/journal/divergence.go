package journal

import (
	"fmt"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/wal"
)

// String formats the divergence for the node attribute: timeline, LSN and bytes.
func (d Divergence) String() string { return fmt.Sprintf("%s#%d", d.Left, d.Bytes) }

// ParseDivergence parses the text that String returns.
func ParseDivergence(s string) (Divergence, bool) {
	position, size, found := strings.CutLast(s, "#")
	if !found {
		return Divergence{}, false
	}
	left, err := wal.ParsePosition(position)
	bytes, err2 := strconv.ParseUint(size, 10, 64)
	return Divergence{Left: left, Bytes: bytes}, err == nil && err2 == nil
}

// The WAL that only a diverged node has usually contains no acknowledged commit. This file determines when it may.
// Automatic repair, status, rejoin and history all use it, so that they cannot contradict each other.

// Alone says whether a diverged node's commits waited for no standby, although the parameter sync is set. The agent
// empties synchronous_standby_names when a primary goes on alone, and sets it again only on a standby that streams.
type Alone string

// These values are stored in journals and node attributes.
const (
	NotAlone     Alone = ""
	WasAlone     Alone = "yes"
	AloneUnknown Alone = "unknown" // the setting cannot be read
)

// AloneBy derives Alone from a node's own synchronous_standby_names, or the error of reading it. It applies only with
// the parameter sync: otherwise an empty setting is asynchronous replication, which promises nothing.
func AloneBy(setting string, err error) Alone {
	switch {
	case err != nil:
		return AloneUnknown
	case strings.TrimSpace(setting) == "":
		return WasAlone
	}
	return NotAlone
}

// AloneText formats Alone for the node attribute. The value includes the point of divergence, because the attribute
// outlives a rejoin.
func (d Divergence) AloneText() string { return fmt.Sprintf("%s#%s", d.Left, d.Alone) }

// WithAlone returns d with Alone parsed from the text that AloneText wrote, if that names the same point of divergence.
func (d Divergence) WithAlone(text string) Divergence {
	if word, same := strings.CutPrefix(text, d.Left.String()+"#"); same {
		d.Alone = Alone(word)
	}
	return d
}
