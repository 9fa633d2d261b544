package explain

import (
	"cmp"
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// HistoryView is the result of `pgsqlms history`, and its JSON.
type HistoryView struct {
	AskedOn    string          `json:"asked_on"`
	Resource   string          `json:"resource"`
	Promotions []promotionView `json:"promotions"` // the oldest first
	// automatic repairs, the oldest first: all repairs of this node, and the last five of each other node
	Repairs []RepairView `json:"repairs"`
	// crashes after which the primary was restarted in place, the oldest first: all crashes on this node, and the last
	// ten in the cluster
	Crashes   []crashView        `json:"crashes"`
	Adoptions []journal.Adoption `json:"adoptions"` // the last five runs of `adopt`, the oldest first
	// the file in which the agent notes its actions on this node (its journal); null if there is none
	Log *logSpan `json:"log"`
	// notes on commits that are at risk, on what could not be read, and on when the journal begins
	Notes []string `json:"notes"`

	verbose bool
}

// logSpan says how far back the journal goes.
type logSpan struct {
	Source string     `json:"source"`
	Since  *time.Time `json:"since"`
}

// promotionView is a promotion, that is, the start of a timeline.
type promotionView struct {
	At *time.Time `json:"time"`
	// the promotion may have happened earlier: the field time only says when this node learned of it
	AtMost   bool         `json:"time_is_a_bound"`
	From     string       `json:"from,omitempty"` // the primary before, empty if not known
	To       string       `json:"to,omitempty"`   // the promoted node, empty if not known
	Timeline wal.Timeline `json:"timeline"`
	Parent   wal.Timeline `json:"parent,omitempty"` // the timeline from which the new one branched off
	LSN      string       `json:"lsn,omitempty"`    // where the new timeline branched off
	Reason   string       `json:"reason,omitempty"`
	// `switchover` or `restart`, if that command has caused the promotion
	Command string `json:"command,omitempty"`
	// the promotion was forced with `failover --allow-data-loss`
	Forced  bool `json:"forced,omitempty"`
	Adopted bool `json:"adopted,omitempty"` // the first promotion after `adopt`
	// how much WAL the new primary lacked, compared with the node in wal_lost_on, or with the old primary if that field
	// is absent; null if not known
	LostBytes *uint64 `json:"wal_lost_bytes"`
	LostOn    string  `json:"wal_lost_on,omitempty"`
	// true if the new primary is proved to have every acknowledged commit; if false, some may be lost
	Settled bool             `json:"acknowledged_commits_kept"`
	Risk    rolechanges.Risk `json:"commits_at_risk,omitempty"` // why acknowledged commits may be missing
	// the node that came back diverged, and may have held those commits
	RiskOn string `json:"commits_at_risk_on,omitempty"`
	// the cluster's current timeline is this one, or descends from it; null if this node cannot tell
	Lineage *bool `json:"in_the_clusters_history"`
	// this entry is not a promotion: the timeline number was skipped, because another node may have used it
	Skipped bool `json:"skipped,omitempty"`

	reason string // Reason for people
}

// HistoryOf makes the view. It does no I/O.
func HistoryOf(f Facts) HistoryView {
	v := HistoryView{AskedOn: f.Node, Resource: f.Resource.Name, Promotions: []promotionView{}, Notes: []string{}}
	v.Repairs = RepairsOf(journal.KnownRepairs(f.CIB, f.Resource.Name, f.Journal))
	v.Adoptions = journal.Adoptions(f.CIB, f.Resource.Name)
	v.Crashes = crashesOf(journal.KnownCrashes(f.Crashes, f.Journal))
	for _, p := range f.Sources().Promotions() {
		v.Promotions = append(v.Promotions, promotionViewOf(p))
	}
	v.Notes = append(v.Notes, v.risks()...)
	v.addNotes(f)
	return v
}

func promotionViewOf(p rolechanges.Promotion) promotionView {
	v := promotionView{
		At: cli.TimeOrNil(p.Time), AtMost: p.AtMost, From: cmp.Or(p.Replaced, p.From), Command: p.Command, To: p.To,
		Timeline: p.Timeline, Parent: p.Parent.Timeline, Forced: p.Forced, Adopted: p.Adopted, LostOn: p.LostOn,
		Settled: p.Lost.Settled, Skipped: p.Skipped, Risk: p.Risk, RiskOn: p.RiskOn,
	}
	if belongs := p.Belongs == rolechanges.InHistory; p.Belongs != rolechanges.BelongingUnknown {
		v.Lineage = &belongs
	}
	if p.Skipped {
		v.Reason = "number left out: another node may have it"
		return v
	}
	v.LSN = p.Parent.End.String()
	v.Reason, v.reason = rolechanges.CauseText(p.Cause, p.Subject, p.From), p.Reason()
	if p.Lost.Known {
		v.LostBytes = &p.Lost.Bytes
	}
	return v
}

// risks returns a note for each promotion that a diverged node contradicts. explain shows these notes, too.
func (v *HistoryView) risks() (notes []string) {
	for _, p := range v.Promotions {
		if p.Risk != "" {
			notes = append(notes,
				fmt.Sprintf("timeline %d may lack acknowledged commits that %s had when it came back diverged: %s",
					p.Timeline, p.RiskOn, p.Risk))
		}
	}
	return notes
}

func (v *HistoryView) addNotes(f Facts) {
	add := func(format string, args ...any) { v.Notes = append(v.Notes, fmt.Sprintf(format, args...)) }
	if f.FilesErr != nil {
		add("the timelines' history files on this node cannot be read: %v", f.FilesErr)
	}
	for _, one := range f.Files {
		if one.Err != nil {
			add("%s cannot be read: %v", one.History.Timeline.HistoryFile(), one.Err)
		}
	}
	if _, err := f.ClusterSources().Record(); err != nil && f.HasRecord() {
		add("%v", err)
	}
	if f.FromDisk {
		add("Pacemaker does not answer on this node: the promotion record is from this node's copy of the CIB in %s, "+
			"which may be old", crm.CIBFile)
	}
	if f.DivergedErr != nil {
		add("it is not known whether a diverged node contradicts what is shown as lost: %v", f.DivergedErr)
	}
	if f.CrashesErr != nil {
		add("it is not known whether a crash was recovered in place on another node: %v", f.CrashesErr)
	}
	if f.JournalErr != nil {
		add("the agent's journal on this node cannot be read: %v", f.JournalErr)
	}
	if len(f.Journal) == 0 {
		if f.JournalErr == nil {
			add("the agent has no journal on this node yet (%s): it begins with the first action of pgsqlms; "+
				"what was before is in Pacemaker's log", f.JournalPath)
		}
		return
	}
	since := f.Journal[0].Time
	v.Log = &logSpan{f.JournalPath, &since}
	add("the agent's journal on this node, %s, begins at %s", f.JournalPath, console.Time(since))
}
