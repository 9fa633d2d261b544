package parameters

import (
	"slices"
	"strings"

	"pgsqlms/metadata"
)

// Wrong is a parameter whose value cannot be used.
type Wrong struct{ Name, Value string }

// Expected describes the values that a parameter accepts.
func Expected(name string) string { return ifWrong(name).Expected }

// Meanwhile describes what the agent does until the value is corrected. It is empty for a path, without which no
// instance is started.
func (w Wrong) Meanwhile() string { return ifWrong(w.Name).Meanwhile }

func ifWrong(name string) metadata.IfWrong {
	if row, _ := metadata.ParameterNamed(name); row.IfWrong != nil {
		return *row.IfWrong
	}
	return metadata.IfWrong{Expected: "an absolute path"}
}

// genericNames are the parameter names that Pacemaker and the tools of resource-agents define for every resource.
var genericNames = []string{"crm_feature_set", "OCF_CHECK_LEVEL", "trace_ra", "trace_file", "trace_dir"}

// IsKnown reports whether a parameter of that name has an effect.
func IsKnown(name string) bool {
	return slices.Contains(genericNames, name) || strings.HasPrefix(name, "CRM_meta_") ||
		slices.ContainsFunc(metadata.Parameters(), func(p metadata.Parameter) bool { return p.Name == name })
}
