package diagnosis

import "slices"

// Collector gathers the findings of a condition that checks several things, each with its own code and level.
type Collector struct {
	*Diagnosis
	Cases []Case
}

// Add appends a finding with its code.
func (j *Collector) Add(c Code, f Finding) { j.Cases = append(j.Cases, Case{Code: c, Finding: f}) }

// Verify appends problem unless ok is true. If ok is true, the check passes with the text of problem.Found.
func (j *Collector) Verify(c Code, ok bool, problem Finding) {
	if ok {
		j.Pass(problem.Check, problem.Node, problem.Found)
		return
	}
	j.Add(c, problem)
}

func (j *Collector) Fail(c Code, check, node, found, expected, todo string) {
	j.Add(c, Finding{check, LevelError, node, found, expected, todo})
}

func (j *Collector) Warn(c Code, check, node, found, expected, todo string) {
	j.Add(c, Finding{check, LevelWarning, node, found, expected, todo})
}

func (j *Collector) Pass(check, node, found string) {
	j.Add("", Finding{Check: check, Level: LevelOK, Node: node, Found: found})
}

func (j *Collector) Unknown(c Code, check, node, found, todo string) {
	j.Add(c, Finding{check, LevelUnknown, node, found, "", todo})
}

// DatabaseNodes returns the nodes that may run an instance. It leaves out those with a permanent ban, such as a third
// node that only provides quorum.
func (j *Collector) DatabaseNodes() []string {
	return slices.DeleteFunc(j.NodeNames(), func(node string) bool {
		return j.KeptOffBy(node) != "" && (node != j.Node || j.NoInstance)
	})
}
