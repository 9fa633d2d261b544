package diagnosis

import "slices"

// Collector gathers the findings of a condition that checks several things, each with its own code and level.
type Collector struct {
	*Diagnosis
	Cases []Case
}

// Add appends a finding: at LevelOK if ok is true, and at level bad otherwise.
func (j *Collector) Add(c Code, check, node string, ok bool, bad Level, found, expected, todo string) {
	if ok {
		j.Pass(check, node, found)
		return
	}
	j.Cases = append(j.Cases, Case{Code: c, Finding: Finding{check, bad, node, found, expected, todo}})
}

func (j *Collector) Fail(c Code, check, node, found, expected, todo string) {
	j.Add(c, check, node, false, LevelError, found, expected, todo)
}

func (j *Collector) Warn(c Code, check, node, found, expected, todo string) {
	j.Add(c, check, node, false, LevelWarning, found, expected, todo)
}

func (j *Collector) Pass(check, node, found string) {
	j.Cases = append(j.Cases, Case{Finding: Finding{Check: check, Level: LevelOK, Node: node, Found: found}})
}

func (j *Collector) Unknown(c Code, check, node, found, todo string) {
	j.Add(c, check, node, false, LevelUnknown, found, "", todo)
}

// DatabaseNodes returns the nodes that may run an instance. It leaves out those with a permanent ban, such as a third node that
// only provides quorum.
func (j *Collector) DatabaseNodes() []string {
	return slices.DeleteFunc(j.NodeNames(), func(node string) bool { return j.KeptOffBy(node) != "" && (node != j.Node || j.NoInstance) })
}
