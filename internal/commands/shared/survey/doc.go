// Package survey collects facts, and judges none of them: from Pacemaker, from this node's instance, and from the other
// nodes' instances over SQL. What only one command needs is in that command's files facts*.go.
//
// The sources are queried concurrently, each with a timeout. One that does not answer leaves its error next to the
// field for its answer.
package survey
