// Package stops tells the actions demote and promote which instances their transition stops.
//
// In a transition with fencing, Pacemaker 2.1.5 tells these actions of only one stopped node, a fenced one. Its notifications list
// them all. If the old primary is left out, its loss looks like a switchover, in which no votes are counted. So the notification
// before such an action stores its lists for the action.
//
// The package owns the file .stops in the runtime directory.
package stops
