package survey

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
)

// ClusterSources returns the sources of the history that are the same on every node.
func (s *Survey) ClusterSources() rolechanges.Sources {
	return rolechanges.Sources{
		Node: s.Node, Taken: s.Taken, Resource: s.Resource, State: s.State, CIB: s.CIB, Diverged: s.Diverged,
		Servers: slices.DeleteFunc(s.NodeNames(), func(node string) bool { return s.KeptOffBy(node) != "" }),
	}
}

// HasRecord reports whether the CIB has a promotion record, even one that cannot be parsed.
func (s *Survey) HasRecord() bool { return s.CIB.Record(s.Resource.Name) != "" }

// Journals are the directories of the stored journals, and of the entries that are not stored yet.
type Journals struct{ Dir, Recent string }

// SystemJournals returns the directories that the agent uses, according to Pacemaker's environment.
func SystemJournals(environment []string) Journals {
	recent := cmp.Or(runner.Variable(environment, "HA_RSCTMP"), journal.DefaultRecentDir)
	if dir := runner.Variable(environment, journal.DirVariable); dir != "" {
		return Journals{dir, recent}
	}
	return Journals{cmp.Or(PacemakerVariable(journal.DirVariable), journal.DefaultDir), recent}
}

// PacemakerLog returns the path of Pacemaker's detailed log.
func PacemakerLog() string {
	return cmp.Or(PacemakerVariable("PCMK_logfile"), "/var/log/pacemaker/pacemaker.log")
}

// PacemakerVariable returns the value that Pacemaker's file of variables gives to one; empty if none.
func PacemakerVariable(name string) (last string) {
	for _, file := range []string{"/etc/default/pacemaker", "/etc/sysconfig/pacemaker"} {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		for line := range strings.Lines(string(text)) {
			value, found := strings.CutPrefix(strings.TrimSpace(line), name+"=")
			if value = strings.Trim(value, `"' `); found && value != "" {
				last = value
			}
		}
	}
	return last
}

// AskDiverged reads how much WAL each diverged node has, and whether it ran without a standby.
func (s Surveyor) AskDiverged(ctx context.Context, resource string) (map[string]journal.Divergence, error) {
	ctx, cancel := runner.WithTimeout(ctx, ToolWait)
	defer cancel()
	values, err := s.Cluster.PrivateOfAllStrict(ctx, crm.DivergedAttribute(resource))
	var alone map[string]string
	if len(values) > 0 {
		alone, err = s.Cluster.PrivateOfAllStrict(ctx, crm.AloneAttribute(resource))
	}
	found := map[string]journal.Divergence{}
	for node, text := range values {
		d, ok := journal.ParseDivergence(text)
		if !ok {
			err = fmt.Errorf("%s of %s is %q, expected where its WAL left the cluster's",
				crm.DivergedAttribute(resource), node, text)
			continue
		}
		found[node] = d.WithAlone(alone[node])
	}
	return found, err
}
