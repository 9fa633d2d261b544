package restart

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
)

// A restart is to put the primary's pending settings in force. Its switchover would undo them instead, if the next
// primary lacked them.

// lackedBy returns the settings that are pending on the primary, and have another value in a node's files.
func lackedBy(s *survey.Survey, primary, node string) []string {
	both := s.Snapshots(primary, node)
	return slices.DeleteFunc(both.Differing(), func(name string) bool { return !both[primary].Settings[name].Pending })
}

// awaitsFollowers reports whether a standby lacks such a setting, and its agent may be about to follow.
func (f Facts) awaitsFollowers() bool {
	promoted := f.State.Promoted(f.Resource.Name)
	if len(promoted) != 1 || !survey.Parameters(f.Resource).FollowConfiguration {
		return false
	}
	return slices.ContainsFunc(f.NodeNames(), func(node string) bool {
		return len(lackedBy(&f.Survey, promoted[0], node)) > 0 && len(f.SelfTestOf(node).Unfollowed) == 0
	})
}

// checkFollowed refuses a switchover to a node that could not follow such a setting, or has not been seen to.
func (p *restartPlanner) checkFollowed() {
	if p.plan.Target == "" {
		return
	}
	settings := p.Snapshots(p.plan.Target)[p.plan.Target].Settings
	isFollowing := len(p.SelfTestOf(p.plan.Target).Unfollowed) == 0
	lacked := slices.DeleteFunc(lackedBy(&p.Survey, p.plan.From, p.plan.Target), func(name string) bool {
		return isFollowing && !settings[name].Default
	})
	if len(lacked) > 0 {
		p.plan.Checks.Fail("pending", p.plan.Target,
			"it would become the primary without the new value of "+strings.Join(lacked, ", "),
			"the primary's pending settings on its successor",
			"pgsqlms status, which says why it does not follow; or "+p.SameToDo(lacked[0]))
	}
}
