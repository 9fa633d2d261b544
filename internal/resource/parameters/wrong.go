package parameters

import (
	"slices"
	"strings"

	"pgsqlms/metadata"
)

// Wrong is a parameter whose value cannot be used.
type Wrong struct{ Name, Value string }

// Expected describes the values that a parameter accepts.
func Expected(name string) string {
	if t, found := tuning[name]; found {
		return t.expected
	}
	return "an absolute path"
}

// Meanwhile describes what the agent does until the value is corrected. It is empty for a path, without which no
// instance is started.
func (w Wrong) Meanwhile() string { return tuning[w.Name].meanwhile }

// tuning lists the parameters without which an instance can still run. A start proceeds if one is invalid, because the
// exit code for a wrong configuration would make Pacemaker stop the instances on all nodes.
var tuning = map[string]struct{ expected, meanwhile string }{
	metadata.PGPort: {"a number from 1 to 65535", "the agent looks for PostgreSQL at port 5432"},
	metadata.MaxLag: {"a number of bytes or a size such as 16MB, 0 for no limit",
		"a standby can be promoted however far it lags"},
	metadata.SyncGuard:  {"true or false", "it counts as true"},
	metadata.AfterCrash: {"auto, recover or failover", "it counts as auto"},
	metadata.Sync: {"auto, strict, prefer or false",
		"synchronous_standby_names stays as it is, also if a standby is lost"},
	metadata.Repair: {"auto, rewind, copy or off", "no standby is repaired automatically"},
	metadata.RepairAttempts: {"a whole number, at least 1",
		"it counts as " + metadata.Default(metadata.RepairAttempts)},
	metadata.RepairKeep:    {"a whole number, at least 1", "no old data directory is removed"},
	metadata.RepairInPlace: {"true or false", "a repair keeps the old data"},
	metadata.CloneMaxRate:  {"a size from 32kB to 1GB with its unit, or 0 for no limit", "a clone has no limit"},
	metadata.PermanentSlots: {"names of a to z, 0 to 9 and _, not beginning with pgsqlms_",
		"only the valid names count, and no slot is dropped"},
	metadata.SyncOutsiders: {"application names without quotes, separated by commas", "only the valid names count"},
	metadata.Slots:         {"true or false", "it counts as true"},

	metadata.LogicalFailover: {"true or false", "it counts as not set"},

	metadata.PauseRestoreCommand: {"true or false", "it counts as true"},
}

// genericNames are the parameter names that Pacemaker and the tools of resource-agents define for every resource.
var genericNames = []string{"crm_feature_set", "OCF_CHECK_LEVEL", "trace_ra", "trace_file", "trace_dir"}

// IsKnown reports whether a parameter of that name has an effect.
func IsKnown(name string) bool {
	return slices.Contains(genericNames, name) || strings.HasPrefix(name, "CRM_meta_") ||
		slices.ContainsFunc(metadata.Parameters(), func(p metadata.Parameter) bool { return p.Name == name })
}
