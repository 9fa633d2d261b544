package check

import (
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
	anyNode := func(c diagnosis.Code, look func(*checker)) diagnosis.Condition {
		return diagnosis.Condition{Code: c, Shown: diagnosis.InCheck,
			Find: func(d *diagnosis.Diagnosis) []diagnosis.Case {
				j := checker{diagnosis.Collector{Diagnosis: d}, f}
				look(&j)
				return j.Cases
			}}
	}
	withInstance := func(c diagnosis.Code, look func(*checker)) diagnosis.Condition {
		return anyNode(c, func(j *checker) {
			if !j.NoInstance {
				look(j)
			}
		})
	}
	return diagnosis.Own{ // a key only says before which shared condition these are listed
		"outsider-is-node": {anyNode("query-of-node", (*checker).queryOfNode)},
		"conninfo-refused": {withInstance("outsider-wal", (*checker).outsidersWAL),
			withInstance("permanent-slots", (*checker).permanentSlots)},
		"setting-refused": {withInstance("configurations-differ", (*checker).compareConfigurations)},
		"no-instance-here": {
			anyNode("no-quorum-policy", (*checker).quorumPolicy),
			anyNode("nobody-to-fence", (*checker).fenceable),
			anyNode("fence-power", (*checker).FencePower),
			anyNode("two-nodes", (*checker).twoNodes),
			anyNode("detection", (*checker).detection),
			anyNode("watchdog-timeouts", (*checker).watchdogTimeouts),
			withInstance(leaseCode, (*checker).primaryLease),
			anyNode("clone", (*checker).CheckClone),
			anyNode("stickiness", (*checker).stickiness),
			anyNode("operations", (*checker).operations),
			anyNode("colocations", (*checker).colocations),
			anyNode("orders", (*checker).orders),
			anyNode("address", (*checker).address),
			withInstance("versions", (*checker).compareVersions),
			withInstance("way-in", (*checker).agentConnection),
			withInstance("names", (*checker).applicationNames),
			withInstance("replication", (*checker).replicationTests),
			withInstance("replication-from-itself", (*checker).selfTest),
			withInstance("settings", (*checker).settings),
			withInstance("nodes-differ", (*checker).compareNodes),
			anyNode("synchronous", (*checker).synchronous),
			withInstance("commit-defaults", (*checker).commitDefaults),
			withInstance("subscriptions", (*checker).subscriptions),
			withInstance("kept-wal", (*checker).keptWAL),
			withInstance("logical-slots", (*checker).logicalSlots),
			withInstance("service", (*checker).service),
			withInstance("unit", (*checker).postmasterUnit),
			withInstance("mounts", (*checker).awaitedMounts),
			withInstance("needrestart", (*checker).needrestart),
			anyNode("health-socket", (*checker).healthSocket),
			withInstance("free-space", (*checker).freeSpace),
			withInstance("kept-data", (*checker).keptData),
			withInstance("files", (*checker).copyableFiles),
			withInstance("repair-needs", (*checker).repairNeeds),
			withInstance("restore-filter", (*checker).restoreFilter),
			withInstance("name-service", (*checker).nameService),
			withInstance("pools", (*checker).pools),
		},
	}
}
