package check

import (
	"errors"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/shell"
)

// queryOfNode checks that Pacemaker can still be asked for a node's own copy of the CIB. The agent needs that before it
// loosens the list of standbys.
func (j *checker) queryOfNode() {
	const check = "synchronous"
	_, err := j.OwnCopy.Get()
	if errors.Is(err, crm.ErrNoQueryOfNode) {
		j.Fail("no-query-of-node", check, j.Node,
			crm.ErrNoQueryOfNode.Error()+": commits would go on waiting for a stopped standby",
			"that option, which the parameter sync needs", crm.NoQueryOfNodeToDo)
		return
	}
	j.unanswered("query-of-node-unasked", check, "whether a node's own copy of the CIB can be read", err,
		"cibadmin --query --node "+shell.Word(j.Node))
}
