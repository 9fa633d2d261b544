// Package survey collects facts, and judges none of them: from Pacemaker, from this node's instance, from the other nodes'
// instances over SQL, and from this node's journal.
//
// The sources are queried concurrently, each with a timeout. One that does not answer leaves its error next to the field
// for its answer.
package survey
