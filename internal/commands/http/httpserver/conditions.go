package httpserver

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// conditions are the query parameters of a request.
type conditions struct {
	lag       *uint64 // the maximum lag of a standby, in bytes; nil for no limit
	written   bool    // for /readiness, what a standby has received counts, not what it has replayed
	streaming bool    // a standby has to stream
}

// errNotEvaluated is returned for one of Patroni's conditions that is not evaluated, such as a tag. No node meets it,
// or clients could be sent to a node that the condition is meant to exclude.
var errNotEvaluated = errors.New("expected lag, mode=write, mode=apply or replication_state=streaming")

// parseConditions parses the query parameters for a path. If a condition is given twice, both apply. A parameter that
// is no condition is ignored: clients add their own, for example to bypass a cache. Only /readiness has the condition
// mode.
func parseConditions(path string, values url.Values) (conditions, error) {
	q := conditions{written: values.Has("mode") && !slices.Contains(values["mode"], "apply")}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if name == "mode" && path != "/readiness" {
			continue
		}
		for _, value := range values[name] {
			if err := q.add(name, value); err != nil {
				return q, err
			}
		}
	}
	return q, nil
}

func (q *conditions) add(name, value string) error {
	switch {
	case name == "lag":
		lag, err := parseSize(value)
		if q.lag == nil || lag < *q.lag {
			q.lag = &lag
		}
		return err
	case name == "replication_state" && value == "streaming":
		q.streaming = true
	case name == "mode" && (value == "write" || value == "apply"):
	case name == "replication_state", name == "mode", strings.HasPrefix(name, "tag_"):
		return fmt.Errorf("the condition %q is not evaluated, %w", name+"="+value, errNotEvaluated)
	}
	return nil
}

// metBy reports whether a node meets the conditions, whatever its role. A primary has no lag, and does not stream.
func (q conditions) metBy(l Snapshot) bool {
	if !l.IsReplica() {
		return !q.streaming && (q.lag == nil || l.IsPrimary())
	}
	return l.within(q.lag, true) && (!q.streaming || l.Database.Streams)
}
