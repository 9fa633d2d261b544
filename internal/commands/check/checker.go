package check

import (
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
)

// others returns nodes without this one.
func (j *checker) others() []string {
	return slices.DeleteFunc(j.DatabaseNodes(), func(node string) bool { return node == j.Node })
}

// checkup returns the settings that a node's instance reported, and whether it answered.
func (j *checker) checkup(node string) (c survey.Checkup, answered bool) {
	c, asked := j.Checkups[node]
	return c, asked && c.Err == nil
}

// nodesToList returns the nodes that a list written by hand should name.
func (j *checker) nodesToList() []string {
	return election.SyncSpec{Need: 2}.Eligible(j.DatabaseNodes(),
		j.Topology.Unsynchronized(func(string) bool { return false }))
}

// possiblePrimaries returns the nodes whose settings clients may get. A standby for reports may well have others.
func (j *checker) possiblePrimaries() []string {
	return slices.DeleteFunc(j.DatabaseNodes(), j.staysStandby)
}

func (j *checker) staysStandby(node string) bool {
	return node != j.Primary && !j.Topology.Node(node).MayBePrimary()
}

// withoutNeverPrimary removes the nodes that stay standbys from a result of byValue.
func (j *checker) withoutNeverPrimary(values map[string][]string) map[string][]string {
	for value, nodes := range values {
		if values[value] = slices.DeleteFunc(nodes, j.staysStandby); len(values[value]) == 0 {
			delete(values, value)
		}
	}
	return values
}

// unanswered adds the finding for a failed probe that only a check makes.
func (j *checker) unanswered(c diagnosis.Code, check, what string, err error, todo string) {
	for _, one := range diagnosis.Unanswered(what, err, todo) {
		j.Unknown(c, check, j.Node, one.Found, todo)
	}
}

// notAsked adds an unknown finding for which no probe has failed: only another node, or a person, can tell.
func (j *checker) notAsked(c diagnosis.Code, check, node, found, todo string) {
	j.Unknown(c, check, node, found, todo)
	j.Cases[len(j.Cases)-1].NotAsked = true
}

// unknownOf adds an unknown finding for something that a node's instance has not reported. No answer is expected from
// one that does not run.
func (j *checker) unknownOf(c diagnosis.Code, check, node, found string) {
	j.Unknown(c, check, node, found, j.checkOn(node))
	j.Cases[len(j.Cases)-1].NotAsked = !j.runsOn(node)
}
