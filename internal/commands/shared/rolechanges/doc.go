// Package rolechanges reconstructs the promotions of a resource and their steps, and judges whether a diverged node may
// hold acknowledged commits.
//
// The promotions are in the cluster's record, so that every node reports the same ones. Promotions and Changes combine
// that with this node's journal (package journal) and with Pacemaker's XML. No log file is read.
package rolechanges
