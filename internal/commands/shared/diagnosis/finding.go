package diagnosis

import (
	"slices"
	"strings"
)

// Level is the severity of a finding.
type Level string

const (
	LevelOK      Level = "ok"
	LevelWarning Level = "warning" // it works, but may cause trouble later
	LevelError   Level = "error"   // it does not work, or is not safe
	LevelUnknown Level = "unknown" // it cannot be told from here
)

// Finding is the result of one check.
type Finding struct {
	Check    string `json:"check"`
	Level    Level  `json:"level"`
	Node     string `json:"node,omitempty"`
	Found    string `json:"found"`
	Expected string `json:"expected,omitempty"` // empty if all is as expected
	ToDo     string `json:"to_do,omitempty"`    // a command that repairs it, or what to check
}

// Sentence returns what was found, prefixed with the node's name.
func (f Finding) Sentence() string { return strings.TrimPrefix(f.Node+": "+f.Found, ": ") }

// HasLabel is false for a finding that only status lists, which shows no labels.
func (f Finding) HasLabel() bool { return f.Check != "" }

// Findings is a list of check results.
type Findings []Finding

// Pass appends a finding at LevelOK. As in Warn and Fail, node is empty unless the finding names one node.
func (f *Findings) Pass(check, node, found string) {
	*f = append(*f, Finding{Check: check, Level: LevelOK, Node: node, Found: found})
}

// Warn appends a finding at LevelWarning.
func (f *Findings) Warn(check, node, found, expected, todo string) {
	*f = append(*f, Finding{check, LevelWarning, node, found, expected, todo})
}

// Fail appends a finding at LevelError, which refuses a plan.
func (f *Findings) Fail(check, node, found, expected, todo string) {
	*f = append(*f, Finding{check, LevelError, node, found, expected, todo})
}

// HasError reports whether a check has failed.
func (f Findings) HasError() bool { return f.Count(LevelError) > 0 }

// FirstError returns the sentence of the first failed check; empty if none has failed.
func (f Findings) FirstError() string {
	if n := slices.IndexFunc(f, func(one Finding) bool { return one.Level == LevelError }); n >= 0 {
		return f[n].Sentence()
	}
	return ""
}

func (f Findings) Count(l Level) (n int) {
	for _, one := range f {
		if one.Level == l {
			n++
		}
	}
	return n
}

// InOrder sorts the findings in the order of checks. Those of other checks come last.
func (f Findings) InOrder(checks []string) Findings {
	place := func(one Finding) int {
		if n := slices.Index(checks, one.Check); n >= 0 {
			return n
		}
		return len(checks)
	}
	slices.SortStableFunc(f, func(a, b Finding) int { return place(a) - place(b) })
	return f
}
