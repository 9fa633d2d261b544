// Package action describes the request that Pacemaker has made: the node, the timeouts, and the transition in its notify lists.
package action
