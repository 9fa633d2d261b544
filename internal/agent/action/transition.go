package action

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// PrePromote is the notification in which the nodes vote.
const PrePromote = "pre-promote"

// PostPromote is the notification after which the virtual IP of a switchover is started.
const PostPromote = "post-promote"

// PostStop is the notification in which a primary that manages synchronous_standby_names learns that a standby is gone.
const PostStop = "post-stop"

// Transition classifies the promotion in progress by Pacemaker's notify lists.
func (r *Request) Transition() election.Transition { return election.Classify(Lists(r.Notify)) }

// MovesOnlyPrimary reports whether this transition is a switchover, and Pacemaker knows of no second primary. A second
// one may have a timeline of its own, and must not be kept running for a moment longer.
func (r *Request) MovesOnlyPrimary() bool {
	return r.Transition().Kind == election.Switchover && len(r.Notify.Promoted) == 1
}

// Lists converts the notify lists for package election.
func Lists(n ocf.Notification) election.Lists {
	return election.Lists{
		Active: n.Active, Promoted: n.Promoted, Unpromoted: n.Unpromoted,
		Start: n.Start, Stop: n.Stop, Promote: n.Promote, Demote: n.Demote,
	}
}

// StoppedNext reports whether this transition stops this node's instance.
func (r *Request) StoppedNext() bool {
	return slices.Contains(r.Notify.Stop, r.Node())
}

// IsPromoted reports whether Pacemaker considers this node promoted.
func (r *Request) IsPromoted() bool {
	return r.RolePromoted() || slices.Contains(r.Notify.Promoted, r.Node())
}

// HasSuccessor reports whether this transition promotes another node. If it does not, most of what is written until the
// demotion is lost, so the demotion should not be delayed.
func (r *Request) HasSuccessor() bool {
	return len(Without(r.Notify.Promote, r.Node())) > 0
}

// StayingPrimaries returns the promoted nodes that this transition does not demote, or none if it promotes a node.
// Pacemaker may demote a failed instance beside a primary that stays.
func (r *Request) StayingPrimaries() []string {
	n := r.Notify
	if len(n.Promote) > 0 {
		return nil
	}
	return Without(n.Promoted, n.Demote...)
}

// NoOtherPrimary reports whether no other node is promoted or about to be. Another primary may continue alone as soon
// as this instance is down.
func (r *Request) NoOtherPrimary() bool {
	n, self := r.Notify, r.Node()
	return len(Without(n.Promoted, self)) == 0 && len(Without(n.Promote, self)) == 0
}

// Without returns a copy of nodes that lacks the others. It heeds case, as Pacemaker's lists of nodes and the names of
// slots do. Package election ignores case, because it compares the names of standbys as PostgreSQL does.
func Without(nodes []string, others ...string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(others, n) })
}

// StaysDownWithoutPrimary reports whether this transition does not start the instance, and Pacemaker knows of no
// primary.
func (r *Request) StaysDownWithoutPrimary() bool {
	return len(r.Notify.Promoted) == 0 && !slices.Contains(r.Notify.Start, r.Node())
}

// RestartsWithoutPrimary reports whether this transition starts the instance again, and no other node is the primary
// meanwhile. Any other stop may leave a primary waiting for this node: a restart can be aborted. A primary that this
// transition demotes or fences does not count, because Pacemaker does that before it stops an instance
// (pcmk__promotable_restart_ordering).
func (r *Request) RestartsWithoutPrimary() bool {
	return slices.Contains(r.Notify.Start, r.Node()) && len(Without(r.PrimariesAfterwards(), r.Node())) == 0
}

// PrimariesAfterwards returns the nodes that stay or become the primary in this transition.
func (r *Request) PrimariesAfterwards() []string {
	return slices.Concat(r.StayingPrimaries(), r.Notify.Promote)
}
