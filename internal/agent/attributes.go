package agent

// The names of private node attributes, each followed by a dash and the resource's
// name. Those PAF has too keep its name and form, as both agents run in one cluster
// during a migration.
const (
	attrVote     = "lsn_location" // PAF's: <timeline>#<lsn in decimal>
	attrShutdown = "shutdown_lsn" // where the WAL of a demoted primary ended, same form
	attrMisses   = "misses"       // monitors in a row without an answer, and when: <number>@<milliseconds>; see misses.go
	attrArchived = "archived"     // the last file of the log up to which the archive has all, told to every node by the primary
	attrSlots    = "slots"        // a primary's: from where its slots keep WAL for each member; see slotPlaces
	attrBallot   = "ballot"       // what a vote says of its node's timelines; election.Vote's Ballot
	attrStored   = "stored"       // what a node has stored of the record, and whom it has voted for; see knowledge.go
	attrSummons  = "summons"      // an election wants to know where the WAL of this stopped instance ends; see witness.go
	attrWitness  = "witness"      // the answer

	attrKeepsList = "keeps-list" // the node's agent knows the parameter sync, and has prepared its setting
)

func (a *agent) attribute(name string) string { return name + "-" + a.req.Instance }
