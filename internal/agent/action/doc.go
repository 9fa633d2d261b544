// Package action describes the request that Pacemaker has made: the node, the timeouts, and the transition that its notify lists
// describe.
package action
