package action

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// PrePromote is the phase of the vote.
const PrePromote = "pre-promote"

// PostPromote is the phase after which the virtual IP of a switchover arrives.
const PostPromote = "post-promote"

// PostStop is the phase in which a primary that keeps its list of standbys learns that one is gone.
const PostStop = "post-stop"

// Transition is the promotion under way as Pacemaker's lists describe it.
func (rq *Request) Transition() election.Transition { return election.Classify(Lists(rq.Notify)) }

func Lists(n ocf.Notification) election.Lists {
	return election.Lists{
		Active: n.Active, Promoted: n.Promoted, Unpromoted: n.Unpromoted,
		Start: n.Start, Stop: n.Stop, Promote: n.Promote, Demote: n.Demote,
	}
}

// StoppedNext says whether this transition stops this node's instance.
func (rq *Request) StoppedNext() bool {
	return slices.Contains(rq.Notify.Stop, rq.Node())
}

// IsPromoted says that Pacemaker holds this node for promoted.
func (rq *Request) IsPromoted() bool {
	return rq.RolePromoted() || slices.Contains(rq.Notify.Promoted, rq.Node())
}

// HasSuccessor says whether another node is promoted next. Where nobody is, what is written
// until the demotion is lost to most, and that should not be put off.
func (rq *Request) HasSuccessor() bool {
	return len(Without(rq.Notify.Promote, rq.Node())) > 0
}

// PrimaryStays says whether there is a primary, and is not soon to be another one, by what
// Pacemaker tells of the transition.
func (rq *Request) PrimaryStays() bool {
	n := rq.Notify
	return len(n.Promoted) > 0 && len(n.Promote) == 0 && len(n.Demote) == 0
}

// NoOtherPrimary says whether an action after which the instance is another one leaves that so: another primary may go on alone as soon as
// this instance is down.
func (rq *Request) NoOtherPrimary() bool {
	n, self := rq.Notify, rq.Node()
	return len(Without(n.Promoted, self)) == 0 && len(Without(n.Promote, self)) == 0
}

func Without(nodes []string, self string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == self })
}
