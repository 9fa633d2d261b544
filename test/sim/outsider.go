package sim

import (
	"slices"
	"strings"

	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

// The faults of an outsider. They do nothing in a cluster without one.
const (
	OutsiderStops Kind = "stopped receiver of the outsider"
	ArchiveCut    Kind = "restore_command that fails"
)

// withOutsider returns a synchronous setup whose list names the outsider last.
func (s Setup) withOutsider(r *machine.Rand) Setup {
	if !s.synchronous() || !r.Chance(0.2) {
		return s
	}
	s.Outsider = true
	list := &s.List
	if s.Sync != "" {
		list = &s.SyncStandbys
	}
	if *list == "" {
		names := slices.DeleteFunc(s.nodeNames(), func(n string) bool {
			return n == s.Unequal.Delayed || n == s.Unequal.Voter
		})
		*list = machine.Pick(r, "FIRST", "ANY") + " 1 (" + strings.Join(names, ", ") + ")"
	}
	*list = strings.TrimSuffix(*list, ")") + ", " + postgres.OutsiderName + ")"
	return s
}

// outsider returns the value of the parameters sync_outsiders and permanent_slots.
func (s Setup) outsider() string {
	if s.Outsider {
		return postgres.OutsiderName
	}
	return ""
}

func stopOutsider(i *injection) func() {
	i.postgres.StopOutsider(true)
	return func() { i.postgres.StopOutsider(false) }
}

func cutArchive(i *injection) func() {
	i.postgres.CutArchive(true, i.random.Chance(0.7))
	return func() { i.postgres.CutArchive(false, false) }
}
