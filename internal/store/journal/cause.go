package journal

import (
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// Tenure is the period during which one node was the primary, up to the next promotion of another node or of itself.
type Tenure struct {
	From, To     string    // From is empty if there was no primary
	Since, Until time.Time // Since is zero if unknown
}

// TenureBegan returns the time of the last completed promotion in the record, or zero if there is none. Whatever
// happened to the primary's node before then did not cost it the role.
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

// EndCause returns why the primary loses its role, from Pacemaker's status at that time. The most telling cause wins.
// It is empty if the status proves none.
func (g Tenure) EndCause(s crm.State, resource string) (cause election.Cause, subject string) {
	node, _ := s.Node(g.From)
	if node.Unclean && g.From != g.To { // an unclean node is fenced before another one is promoted
		return election.CauseFenced, ""
	}
	if cause, subject = g.DatedCause(s, resource); cause != "" {
		return cause, subject
	}
	switch {
	case g.keptDown(s, resource):
		return election.CauseFailed, crm.ReportedTask
	case !isInGoodOrder(node, s):
		return "", ""
	case node.Shutdown:
		return election.CauseShutdown, ""
	case node.Standby:
		return election.CauseStandby, ""
	}
	return "", ""
}

// isInGoodOrder reports whether a node's shutdown or standby mode can be taken for an administrator's request. An
// offline node may as well have been lost. Pacemaker also shows standby mode for a node that has only just come back,
// as from a reset, and after a failure with on-fail=standby.
func isInGoodOrder(node crm.Node, s crm.State) bool {
	return node.Online && !node.Pending && !node.StandbyOnFail &&
		!slices.ContainsFunc(s.Fencings, func(f crm.Fencing) bool {
			return f.Target == node.Name && f.IsPending()
		})
}

// DatedCause is EndCause for a status from any later time. It uses only the fencings and failures, which have a date:
// what a node is like now does not tell what it was like then.
func (g Tenure) DatedCause(s crm.State, resource string) (cause election.Cause, subject string) {
	switch failed := g.failed(s, resource); {
	case g.From == "":
		return election.CauseNoPrimary, ""
	case g.From == g.To:
		return election.CauseRecovered, failed
	case g.fenced(s):
		return election.CauseFenced, ""
	case failed != "":
		return election.CauseFailed, failed
	}
	return "", ""
}

// failed returns the last failed operation of the primary's instance.
func (g Tenure) failed(s crm.State, resource string) (task string) {
	for _, f := range s.Failures {
		if f.Node == g.From && f.Resource() == resource && g.has(f.At) && !IsDegraded(f.Code) {
			task = f.Task
		}
	}
	return task
}

// keptDown reports whether the agent found the primary's postmaster killed, and lets a standby take over without a
// failed action.
func (g Tenure) keptDown(s crm.State, resource string) bool {
	return slices.ContainsFunc(s.Bans, func(b crm.Ban) bool {
		ours := slices.ContainsFunc(s.Instances, func(i crm.Instance) bool {
			return i.Resource == resource && i.Clone == b.Resource
		})
		return ours && b.Node == g.From && crm.IsCrashed(b.ID)
	})
}

func (g Tenure) fenced(s crm.State) bool {
	return slices.ContainsFunc(s.Fencings, func(f crm.Fencing) bool {
		return f.Target == g.From && f.Status == "success" && (f.Action == "reboot" || f.Action == "off") &&
			g.has(f.Completed)
	})
}

// MoveCause returns the constraint from crm_resource that asked for another primary, on the resource or on one
// colocated with its primary. It is empty if there is none, or its lifetime has ended.
func (g Tenure) MoveCause(c crm.CIB, resource string) (cause election.Cause, subject string) {
	r, _ := c.Resource(resource)
	names := append([]string{r.Name, r.Clone}, c.Followers(r)...)
	for _, follower := range c.Followers(r) {
		names = append(names, c.GroupOf(follower))
	}
	for _, l := range c.Locations {
		byHand := strings.HasPrefix(l.ID, "cli-prefer-") && l.Node == g.To ||
			strings.HasPrefix(l.ID, "cli-ban-") && l.Node == g.From
		expired := !l.Until.IsZero() && l.Until.Before(time.Now())
		if byHand && !expired && l.Resource != "" && slices.Contains(names, l.Resource) {
			return election.CauseMoved, l.ID
		}
	}
	return "", ""
}

// IsDegraded reports whether code is one that Pacemaker lists among the failures but does not act on.
func IsDegraded(code int) bool {
	return code == CodeDegraded || code == CodeDegradedPromoted
}

// The exit codes of a monitor that finds the instance degraded.
const (
	CodeDegraded         = 190
	CodeDegradedPromoted = 191
)
