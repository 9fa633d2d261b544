package metadata

import (
	"slices"
	"time"
)

// The names of the actions, which are also the agent's first argument.
const (
	Start       = "start"
	Stop        = "stop"
	Reload      = "reload"
	Promote     = "promote"
	Demote      = "demote"
	Monitor     = "monitor"
	Notify      = "notify"
	MetaData    = "meta-data"
	ValidateAll = "validate-all"
	Methods     = "methods"
)

// Actions returns the agent's actions in the order in which they are shown.
func Actions() []Action { return slices.Clone(actions) }

// MethodNames returns each action's name once: what the action `methods` prints.
func MethodNames() []string {
	var names []string
	for _, a := range actions {
		if !slices.Contains(names, a.Name) {
			names = append(names, a.Name)
		}
	}
	return names
}

// The timeouts are those PAF suggests. The monitors come more often, as they cost little (docs/dev/design.md): the
// primary's, for which clients wait, every second. The two differ in their interval because Pacemaker tells operations
// of one name apart by it.
var actions = []Action{
	{Name: Start, Timeout: 60 * time.Second,
		Short: "Starts the instance, always as a standby."},
	{Name: Stop, Timeout: 60 * time.Second,
		Short: "Stops the instance, and verifies that none of its processes is left running."},
	{Name: Reload, Timeout: 20 * time.Second,
		Short: "Writes the values of the parameter `settings`, and makes the instance read its configuration again. " +
			"Pacemaker calls this action when you change a parameter that is not marked as unique."},
	{Name: Promote, Timeout: 30 * time.Second,
		Short: "Makes the standby the primary, unless a better candidate is known or the switchover was cancelled."},
	{Name: Demote, Timeout: 120 * time.Second,
		Short: "Shuts the primary down cleanly and starts it as a standby. In a switchover, the old primary is " +
			"started only after the new primary has been promoted."},
	{Name: Monitor, Role: RolePromoted, Timeout: 10 * time.Second, Interval: time.Second,
		Short: "Finds out whether the instance runs and in which role. On the primary, keeps the promotion scores up " +
			"to date."},
	{Name: Monitor, Role: RoleUnpromoted, Timeout: 10 * time.Second, Interval: 2 * time.Second,
		Short: "Finds out whether the instance runs and in which role. After a switchover, starts the old primary as " +
			"a standby."},
	{Name: Notify, Timeout: 60 * time.Second,
		Short: "Runs on the nodes before and after a start, stop, promotion or demotion. For example, the nodes vote " +
			"before a promotion, and the primary makes a checkpoint before its demotion."},
	{Name: MetaData, Timeout: 5 * time.Second,
		Short: "Prints the description of the parameters and actions that Pacemaker reads, in XML."},
	{Name: ValidateAll, Timeout: 5 * time.Second,
		Short: "Checks the parameters and the instance's configuration."},
	{Name: Methods, Timeout: 5 * time.Second,
		Short: "Prints the names of the actions."},
}
