// Package action describes the request that Pacemaker has made: the node, the timeouts, and the transition in its
// notify lists.
//
// Config has the resource's parameters, and the user that the agent acts as. Env passes request and configuration to
// the agent's parts. Journal collects the action's entry for the commands history and explain.
package action
