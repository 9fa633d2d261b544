package past

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// Tenure is the period during which one node was the primary, up to the next promotion of another node or of itself.
type Tenure struct {
	From, To     string    // From is empty if there was no primary
	Since, Until time.Time // Since is zero if unknown
}

// TenureBegan returns the time of the last completed promotion in the record, or zero if there is none. Whatever happened
// to the primary's node before then did not cost it the role.
func TenureBegan(r *election.Record) time.Time {
	if r == nil {
		return time.Time{}
	}
	n := slices.IndexFunc(r.Past, func(p election.Promotion) bool { return p.Timeline != 0 })
	if n < 0 || r.Past[n].Time == 0 {
		return time.Time{}
	}
	return time.Unix(r.Past[n].Time, 0)
}

// lookBack is how far before a promotion its cause is searched for, if the previous promotion is unknown.
const lookBack = 15 * time.Minute

func (g Tenure) has(at time.Time) bool {
	since := g.Since
	if earliest := g.Until.Add(-lookBack); since.Before(earliest) {
		since = earliest
	}
	return at.After(since) && !at.After(g.Until)
}

// EndCause returns why the primary lost its role, from Pacemaker's current status. The most telling cause wins. It is empty
// if nothing happened to the primary.
func (g Tenure) EndCause(s crm.State, resource string) (cause election.Cause, subject string) {
	if g.From == "" {
		return election.CauseNoPrimary, ""
	}
	failed := g.failed(s, resource)
	node, known := s.Node(g.From)
	switch {
	case g.From == g.To:
		return election.CauseRecovered, failed
	case g.fenced(s), known && node.Unclean: // an unclean node is fenced before another one is promoted
		return election.CauseFenced, ""
	case failed != "":
		return election.CauseFailed, failed
	case g.keptDown(s, resource):
		return election.CauseFailed, crm.ReportedTask
	case known && (node.Shutdown || !node.Online):
		return election.CauseShutdown, ""
	case known && node.Standby:
		return election.CauseStandby, ""
	}
	return "", ""
}

// failed returns the last failed operation of the primary's instance.
func (g Tenure) failed(s crm.State, resource string) (task string) {
	for _, f := range s.Failures {
		if f.Node == g.From && f.Resource() == resource && g.has(f.At) && !isDegraded(f.Code) {
			task = f.Task
		}
	}
	return task
}

// keptDown reports whether the agent found the primary's postmaster killed, and lets a standby take over without a failed
// action.
func (g Tenure) keptDown(s crm.State, resource string) bool {
	return slices.ContainsFunc(s.Bans, func(b crm.Ban) bool {
		ours := slices.ContainsFunc(s.Instances, func(i crm.Instance) bool { return i.Resource == resource && i.Clone == b.Resource })
		return ours && b.Node == g.From && crm.IsCrashed(b.ID)
	})
}

func (g Tenure) fenced(s crm.State) bool {
	return slices.ContainsFunc(s.Fencings, func(f crm.Fencing) bool {
		return f.Target == g.From && f.Status == "success" && (f.Action == "reboot" || f.Action == "off") && g.has(f.Completed)
	})
}

// MoveCause returns the constraint from crm_resource that asked for another primary, on the resource or on one colocated with
// its primary. It is empty if there is none.
func (g Tenure) MoveCause(c crm.CIB, resource string) (cause election.Cause, subject string) {
	r, _ := c.Resource(resource)
	names := append([]string{r.Name, r.Clone}, c.Followers(r)...)
	for _, follower := range c.Followers(r) {
		names = append(names, c.GroupOf(follower))
	}
	for _, l := range c.Locations {
		byHand := strings.HasPrefix(l.ID, "cli-prefer-") && l.Node == g.To || strings.HasPrefix(l.ID, "cli-ban-") && l.Node == g.From
		if byHand && l.Resource != "" && slices.Contains(names, l.Resource) {
			return election.CauseMoved, l.ID
		}
	}
	return "", ""
}

// CauseText describes the cause of a promotion. It is empty if none was recorded.
func CauseText(cause election.Cause, subject, from string) string {
	switch cause {
	case election.CauseFenced:
		return from + " was fenced"
	case election.CauseFailed:
		return failedText(subject, from)
	case election.CauseShutdown:
		return from + " was shut down"
	case election.CauseStandby:
		return from + " was put into standby mode"
	case election.CauseMoved:
		return "moved by constraint " + subject
	case election.CauseNoPrimary:
		return "there was no primary"
	case election.CauseRecovered:
		if subject != "" {
			return failedText(subject, from) + ", recovered there"
		}
		return "recovered where it was"
	case election.CauseHandover:
		return from + " was stopped"
	case election.CauseSwitched:
		return "switchover"
	}
	return string(cause) // from a newer agent
}

// Reason is CauseText for people: it names what an administrator has done. The words of CauseText are in JSON, and stay.
func (p Promotion) Reason() string {
	switch {
	case p.Command != "":
		return "pgsqlms " + p.Command
	case p.Cause == election.CauseShutdown:
		return p.From + " was shut down or rebooted"
	case p.Cause == election.CauseNoPrimary && p.Replaced != "":
		return "the primary had been down"
	}
	return CauseText(p.Cause, p.Subject, p.From)
}

// failedText describes a failed action. A reported failure means that the agent found the postmaster killed.
func failedText(task, node string) string {
	if task == crm.ReportedTask {
		return "PostgreSQL of " + node + " was killed"
	}
	return fmt.Sprintf("%s of %s failed", task, node)
}

// String formats the divergence for the node attribute: timeline, LSN and bytes.
func (d Divergence) String() string { return fmt.Sprintf("%s#%d", d.Left, d.Bytes) }

// ParseDivergence parses the text that String returns.
func ParseDivergence(s string) (Divergence, bool) {
	at := strings.LastIndexByte(s, '#')
	if at < 0 {
		return Divergence{}, false
	}
	left, err := wal.ParsePosition(s[:at])
	bytes, err2 := strconv.ParseUint(s[at+1:], 10, 64)
	return Divergence{Left: left, Bytes: bytes}, err == nil && err2 == nil
}

// KeepsFailingBack is election.Record.KeepsFailingBack for the record in the CIB.
func (s Sources) KeepsFailingBack(node string) bool {
	r, err := election.ParseRecord(s.CIB.Record(s.Resource.Name))
	return err == nil && r.KeepsFailingBack(node)
}
