package procedure

import (
	"slices"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
)

// RunningNodes returns the nodes on which Pacemaker runs an instance.
func RunningNodes(f *survey.Survey) []string {
	return slices.DeleteFunc(f.NodeNames(), func(node string) bool {
		i, found := f.State.On(f.Resource.Name, node)
		n, _ := f.State.Node(node)
		return !found || i.Role == crm.RoleStopped || !n.Online
	})
}

// NotStarted returns those of the resources that do not run on a node, or have failed or a pending action there.
func NotStarted(s crm.State, node string, resources ...string) (names []string) {
	for _, name := range resources {
		if i, found := s.On(name, node); !found || i.Role == crm.RoleStopped || i.Pending != "" || i.Failed {
			names = append(names, name)
		}
	}
	return names
}
