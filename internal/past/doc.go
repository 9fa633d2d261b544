// Package past records and reconstructs the history of a resource.
//
// The agent takes part in every start, stop, promotion, demotion and notification. It writes what it did, and what it knew
// then, to a journal on its node, one Entry per line; see Path and Note. The promotions are also in the cluster's record,
// so that every node reports the same ones. Promotions and Changes combine that with Pacemaker's XML. No log file is read.
package past
