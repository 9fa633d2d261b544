package survey

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
)

// Past is a survey plus this node's history files and journal.
type Past struct {
	Survey
	Files    []pg.HistoryFile
	FilesErr error

	Journal     []past.Entry
	JournalPath string
	JournalErr  error

	Crashes    map[string]string // by node, see past.CrashNotes
	CrashesErr error

	recentJournal string // the entries that are not stored yet
}

func (f *Past) Sources() past.Sources {
	s := f.ClusterSources()
	s.Files, s.Journal = f.Files, f.Journal
	return s
}

// ClusterSources returns the sources of the history that are the same on every node.
func (s *Survey) ClusterSources() past.Sources {
	return past.Sources{
		Node: s.Node, Taken: s.Taken, Resource: s.Resource, State: s.State, CIB: s.CIB, Diverged: s.Diverged,
		Servers: slices.DeleteFunc(s.NodeNames(), func(node string) bool { return s.KeptOffBy(node) != "" }),
	}
}

// Journals are the directories of the stored journals, and of the entries that are not stored yet.
type Journals struct{ Dir, Recent string }

// SystemJournals returns the directories that the agent uses, according to Pacemaker's environment.
func SystemJournals(environment []string) Journals {
	recent := cmp.Or(command.Variable(environment, "HA_RSCTMP"), past.DefaultRecentDir)
	if dir := command.Variable(environment, past.DirVariable); dir != "" {
		return Journals{dir, recent}
	}
	dir := past.DefaultDir
	for _, file := range []string{"/etc/default/pacemaker", "/etc/sysconfig/pacemaker"} {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		for line := range strings.Lines(string(text)) {
			value, found := strings.CutPrefix(strings.TrimSpace(line), past.DirVariable+"=")
			if value = strings.Trim(value, `"' `); found && value != "" {
				dir = value
			}
		}
	}
	return Journals{dir, recent}
}

// TakePast queries Pacemaker, and reads all that this node knows about the past.
func TakePast(ctx context.Context, s Surveyor, j Journals, now time.Time) (Past, error) {
	bounded, cancel := forWholeSurvey(ctx)
	defer cancel()
	found, err := s.Begin(bounded, now)
	if err != nil {
		return Past{Survey: found}, err
	}
	return s.ReadPast(ctx, found, j), nil
}

// ReadPast adds the history files, the journal, and the published divergences and crashes to a survey.
func (s Surveyor) ReadPast(ctx context.Context, found Survey, j Journals) Past {
	f := Past{Survey: found, JournalPath: past.Path(j.Dir, found.Resource.Name), recentJournal: past.RecentPath(j.Recent, found.Resource.Name)}
	ctx, cancel := command.WithTimeout(ctx, SurveyWait)
	defer cancel()
	f.ReadFiles(ctx)
	f.ReadJournal(ctx, &Hanging{}) // it may be on different storage than the data
	if f.StateErr == nil && f.Diverged == nil {
		f.Diverged, f.DivergedErr = s.askDiverged(ctx, f.Resource.Name)
	}
	if f.StateErr == nil {
		f.Crashes, f.CrashesErr = s.askCrashes(ctx, f.Resource.Name)
	}
	return f
}

// ReadFiles reads the local timeline histories.
func (f *Past) ReadFiles(ctx context.Context) {
	if f.FilesErr = f.Local.Err; f.Instance.Instance == nil {
		return
	}
	f.Files, f.FilesErr = f.Instance.HistoryFiles(ctx)
}

func (f *Past) ReadJournal(ctx context.Context, h *Hanging) {
	f.Journal, f.JournalErr = within(ctx, h, f.JournalPath, func() ([]past.Entry, error) { return past.Read(f.JournalPath, f.recentJournal) })
}

// askCrashes reads the published crashes that were recovered in place, on any node.
func (s Surveyor) askCrashes(ctx context.Context, resource string) (map[string]string, error) {
	ctx, cancel := command.WithTimeout(ctx, ToolWait)
	defer cancel()
	return s.Cluster.PrivateOfAllStrict(ctx, crm.CrashesAttribute(resource))
}

// askDiverged reads how much WAL each diverged node has, and whether it ran without a standby.
func (s Surveyor) askDiverged(ctx context.Context, resource string) (map[string]past.Divergence, error) {
	ctx, cancel := command.WithTimeout(ctx, ToolWait)
	defer cancel()
	values, err := s.Cluster.PrivateOfAllStrict(ctx, crm.DivergedAttribute(resource))
	var alone map[string]string
	if len(values) > 0 {
		alone, err = s.Cluster.PrivateOfAllStrict(ctx, crm.AloneAttribute(resource))
	}
	found := map[string]past.Divergence{}
	for node, text := range values {
		d, ok := past.ParseDivergence(text)
		if !ok {
			err = fmt.Errorf("%s of %s is %q, expected where its WAL left the cluster's", crm.DivergedAttribute(resource), node, text)
			continue
		}
		found[node] = d.WithAlone(alone[node])
	}
	return found, err
}
