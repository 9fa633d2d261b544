package check

import (
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
)

// checker is a Collector that also has the facts of a check.
type checker struct {
	diagnosis.Collector
	*Facts
}

// Diagnose diagnoses the facts of a check.
func Diagnose(f Facts) *diagnosis.Diagnosis {
	d := diagnosis.New(f.Survey)
	d.Details = diagnosis.Details{
		Asked: true, Checkups: f.Checkups, Replication: f.Replication, ConninfoErr: f.ConninfoErr,
	}
	f.Survey = d.Survey // which may have the primary's answer from its virtual IP
	d.Evaluate(Conditions(&f))
	return d
}

// Conditions returns the conditions that only check has: how the cluster and its instances are set up. Each is a method
// of checker, which gives each finding its level and, unless all is well, its code. A new one belongs at the end of the
// last list.
func Conditions(f *Facts) diagnosis.Own {
	setup := func(c diagnosis.Code, look func(*checker)) diagnosis.Condition {
		return diagnosis.Condition{Code: c, Shown: diagnosis.InCheck,
			Find: func(d *diagnosis.Diagnosis) []diagnosis.Case {
				if d.NoInstance && !slices.Contains(withoutInstance, c) {
					return nil
				}
				j := checker{diagnosis.Collector{Diagnosis: d}, f}
				look(&j)
				return j.Cases
			}}
	}
	return diagnosis.Own{ // a key only says before which shared condition these are listed
		"outsider-is-node": {setup("query-of-node", (*checker).queryOfNode)},
		"conninfo-refused": {setup("outsider-wal", (*checker).outsidersWAL),
			setup("permanent-slots", (*checker).permanentSlots)},
		"setting-refused": {setup("configurations-differ", (*checker).compareConfigurations)},
		"no-instance-here": {
			setup("no-quorum-policy", (*checker).quorumPolicy),
			setup("nobody-to-fence", (*checker).fenceable),
			setup("fence-power", (*checker).FencePower),
			setup("two-nodes", (*checker).twoNodes),
			setup("detection", (*checker).detection),
			setup("watchdog-timeouts", (*checker).watchdogTimeouts),
			setup(leaseCode, (*checker).primaryLease),
			setup("clone", (*checker).CheckClone),
			setup("stickiness", (*checker).stickiness),
			setup("operations", (*checker).operations),
			setup("colocations", (*checker).colocations),
			setup("orders", (*checker).orders),
			setup("address", (*checker).address),
			setup("versions", (*checker).compareVersions),
			setup("way-in", (*checker).agentConnection),
			setup("names", (*checker).applicationNames),
			setup("replication", (*checker).replicationTests),
			setup("replication-from-itself", (*checker).selfTest),
			setup("settings", (*checker).settings),
			setup("nodes-differ", (*checker).compareNodes),
			setup("synchronous", (*checker).synchronous),
			setup("commit-defaults", (*checker).commitDefaults),
			setup("subscriptions", (*checker).subscriptions),
			setup("kept-wal", (*checker).keptWAL),
			setup("logical-slots", (*checker).logicalSlots),
			setup("service", (*checker).service),
			setup("unit", (*checker).postmasterUnit),
			setup("mounts", (*checker).awaitedMounts),
			setup("needrestart", (*checker).needrestart),
			setup("health-socket", (*checker).healthSocket),
			setup("free-space", (*checker).freeSpace),
			setup("kept-data", (*checker).keptData),
			setup("files", (*checker).copyableFiles),
			setup("repair-needs", (*checker).repairNeeds),
			setup("restore-filter", (*checker).restoreFilter),
			setup("name-service", (*checker).nameService),
			setup("pools", (*checker).pools),
		},
	}
}

// withoutInstance are the checks of the setup that need no instance on this node.
var withoutInstance = []diagnosis.Code{
	"no-quorum-policy", "nobody-to-fence", "fence-power", "two-nodes", "detection", "clone", "stickiness", "operations",
	"colocations", "orders", "address", "synchronous", "query-of-node", "health-socket", "watchdog-timeouts",
}
