package explain

import (
	"context"
	"time"

	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
)

// Facts is a survey plus this node's history files and journal.
type Facts struct {
	survey.Survey
	Files    []datadir.HistoryFile
	FilesErr error

	Journal     []journal.Entry
	JournalPath string
	JournalErr  error

	Crashes    map[string]string // by node, see journal.CrashNotes
	CrashesErr error

	recentJournal string // the entries that are not stored yet
}

func (f *Facts) Sources() rolechanges.Sources {
	s := f.ClusterSources()
	s.Files, s.Journal = f.Files, f.Journal
	return s
}

// TakePast queries Pacemaker, and reads all that this node knows about the past.
func TakePast(ctx context.Context, s survey.Surveyor, j survey.Journals, now time.Time) (Facts, error) {
	bounded, cancel := survey.ForWholeSurvey(ctx)
	defer cancel()
	found, err := s.Begin(bounded, now)
	if err != nil {
		return Facts{Survey: found}, err
	}
	return ReadPast(ctx, s, found, j), nil
}

// ReadPast adds the history files, the journal, and the published divergences and crashes to a survey.
func ReadPast(ctx context.Context, s survey.Surveyor, found survey.Survey, j survey.Journals) Facts {
	f := Facts{
		Survey: found, JournalPath: journal.Path(j.Dir, found.Resource.Name),
		recentJournal: journal.RecentPath(j.Recent, found.Resource.Name),
	}
	ctx, cancel := runner.WithTimeout(ctx, survey.SurveyWait)
	defer cancel()
	f.ReadFiles(ctx)
	f.ReadJournal(ctx, &survey.Hanging{}) // it may be on different storage than the data
	if f.StateErr == nil && f.Diverged == nil {
		f.Diverged, f.DivergedErr = s.AskDiverged(ctx, f.Resource.Name)
	}
	if f.StateErr == nil {
		f.Crashes, f.CrashesErr = askCrashes(ctx, s, f.Resource.Name)
	}
	return f
}

// ReadFiles reads the local timeline histories.
func (f *Facts) ReadFiles(ctx context.Context) {
	if f.FilesErr = f.Local.Err; f.Instance.Instance == nil {
		return
	}
	f.Files, f.FilesErr = survey.Ask(ctx, f.Instance, (*pg.Instance).HistoryFiles)
}

func (f *Facts) ReadJournal(ctx context.Context, h *survey.Hanging) {
	f.Journal, f.JournalErr = survey.Within(ctx, h, f.JournalPath, func() ([]journal.Entry, error) {
		return journal.Read(f.JournalPath, f.recentJournal)
	})
}

// askCrashes reads the published crashes that were recovered in place, on any node.
func askCrashes(ctx context.Context, s survey.Surveyor, resource string) (map[string]string, error) {
	ctx, cancel := runner.WithTimeout(ctx, survey.ToolWait)
	defer cancel()
	return s.Cluster.PrivateOfAllStrict(ctx, crm.CrashesAttribute(resource))
}
