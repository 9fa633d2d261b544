// Package parameters reads the resource's parameters, for the agent and for the commands alike. Their table is in
// package metadata; this package has the parsers that its rows use.
package parameters

import (
	"slices"

	"pgsqlms/metadata"
)

// Parameters are the resource's parameters, parsed. Wrong.Meanwhile says what stands for an invalid value.
type Parameters struct {
	metadata.Values
	Wrong []Wrong // in the order of the table
}

// Read parses the parameters from values. An empty value counts as not set, as it does in the shell agents.
func Read(values func(name string) string) Parameters {
	var p Parameters
	for _, row := range metadata.Parameters() {
		p.read(row, values(row.Name))
	}
	return p
}

func (p *Parameters) read(row metadata.Parameter, value string) {
	in := input{given: value, byDefault: row.Default}
	row.Read(&p.Values, &in)
	if in.wrong {
		p.Wrong = append(p.Wrong, Wrong{row.Name, in.Text()})
	}
}

// ManagesList reports whether this value of the parameter sync may have the agent manage synchronous_standby_names.
func ManagesList(sync string) bool {
	var p Parameters
	row, _ := metadata.ParameterNamed(metadata.Sync)
	p.read(row, sync)
	return p.Sync != ""
}

// IsWrong reports whether a parameter's value cannot be used.
func (p *Parameters) IsWrong(name string) bool {
	return slices.ContainsFunc(p.Wrong, func(w Wrong) bool { return w.Name == name })
}
