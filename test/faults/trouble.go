package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// The names of the troubles.
const (
	fullDisks        = "full-disks"
	absentArchive    = "absent-archive"
	absentConsumer   = "absent-consumer"
	impatientClients = "impatient-clients"
	confTemplate     = "conf-template"
	hbaTemplate      = "hba-template"
	missingLibrary   = "missing-library"
	foreignRootCert  = "foreign-root-crt"
	walGDirectory    = "wal-g-directory"
	oldStickiness    = "stickiness"
	wrongAddresses   = "wrong-addresses"
	localTablespace  = "tablespace"
	absentStandby    = "absent-standby"
)

// NoTroubles is the name for a cluster in perfect order.
const NoTroubles = "none"

// Trouble is something that is wrong on an ordinary day, and that one PostgreSQL would survive. It begins before the
// steps of a plan, and lasts beyond them.
type Trouble struct {
	Name, Title string
	weight      int
	// prepare, if set, is done before the clients write.
	prepare func(*Play, context.Context) error
	// begin, if set, is done while they write.
	begin func(*Play, context.Context) error
	// lost, if set, looks for what the trouble may cost. It returns nil if that is still there.
	lost func(*Play, context.Context) (*Loss, error)
}

// Troubles returns all of them, in the order in which they begin. The absent standby is the last one, so that it has
// the others, too.
func Troubles() []Trouble {
	return []Trouble{
		{Name: fullDisks, Title: "the data disks are 90 % full", weight: 4, begin: (*Play).fillDisks},
		{Name: absentArchive, Title: "the archive is away", weight: 1, begin: (*Play).takeArchiveAway},
		{
			Name: absentConsumer, Title: "nobody reads a logical slot", weight: 3,
			prepare: (*Play).createUsersSlot, lost: (*Play).lostSlot,
		},
		{
			Name: impatientClients, Title: "an application connects anew at each timeout", weight: 3,
			prepare: (*Play).admitApplication, begin: (*Play).startApplication,
		},
		{
			Name: confTemplate, Title: "a playbook keeps writing postgresql.conf", weight: 3,
			begin: playbook("postgresql.conf"),
		},
		{Name: hbaTemplate, Title: "a playbook keeps writing pg_hba.conf", weight: 2, begin: playbook("pg_hba.conf")},
		{
			Name: missingLibrary, Title: "a standby lacks the library of an extension", weight: 2,
			prepare: (*Play).createExtension, begin: (*Play).removeLibrary, lost: (*Play).lostExtension,
		},
		{
			Name: foreignRootCert, Title: "postgres has the root.crt of another server", weight: 1,
			begin: (*Play).saveForeignRootCert,
		},
		{Name: walGDirectory, Title: "WAL-G has a directory in pg_wal", weight: 1, begin: (*Play).makeWALGDirectory},
		{
			Name: oldStickiness, Title: "resource-stickiness is INFINITY by default", weight: 1,
			begin: (*Play).stickForEver,
		},
		{
			Name: wrongAddresses, Title: "the standbys have wrong addresses for each other", weight: 1,
			begin: (*Play).misaddressStandbys,
		},
		{
			Name: localTablespace, Title: "only the primary has the directory of a new tablespace", weight: 1,
			begin: (*Play).createTablespace,
		},
		{Name: absentStandby, Title: "a standby is shut down", weight: 4, begin: (*Play).shutStandbyDown},
	}
}

// ParseTroubles reads names that are separated by commas. For NoTroubles the list is empty, and not nil.
func ParseTroubles(list string) ([]string, error) {
	if list == NoTroubles {
		return []string{}, nil
	}
	var known []string
	for _, t := range Troubles() {
		known = append(known, t.Name)
	}
	names := strings.Split(list, ",")
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("no trouble is called %q; there are %s, or %s", name, strings.Join(known, ", "),
				NoTroubles)
		}
	}
	return names, nil
}

// drawTroubles completes the troubles that a plan has already to one or two. It has random numbers of its own, so that
// a new trouble changes the steps of no seed.
func drawTroubles(seed uint64, names []string) []string {
	r := rand.New(rand.NewPCG(seed, 0x74726f75))
	var lots []string
	for _, t := range Troubles() {
		lots = append(lots, slices.Repeat([]string{t.Name}, t.weight)...)
	}
	for n := pick(r, []int{1, 2, 2}); len(names) < n; {
		if name := pick(r, lots); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func (p Plan) has(trouble string) bool { return slices.Contains(p.Troubles, trouble) }

// troubles are those of the plan, in the order in which they begin.
func (p Plan) troubles() []Trouble {
	return slices.DeleteFunc(Troubles(), func(t Trouble) bool { return !p.has(t.Name) })
}

// mostOnFullDisks is how many MB a step writes at most on full disks. They count twice, as rows and as WAL.
const mostOnFullDisks = 50

// fitted is the plan with only what can be done amid its troubles, and what one PostgreSQL would survive.
func (p Plan) fitted(nodes int) Plan {
	if nodes == 2 { // the loss of the other node would leave none, and the only standby knows no second one
		p.Troubles = slices.DeleteFunc(slices.Clone(p.Troubles), func(name string) bool {
			return name == absentStandby || name == wrongAddresses
		})
	}
	if p.has(absentStandby) {
		p.Cascade, p.BusyCheckpointers = false, false
	}
	p.Steps = slices.Clone(p.Steps)
	for i, s := range p.Steps {
		if p.has(absentStandby) && s.Target == SecondStandby {
			p.Steps[i].Target = FirstStandby
		}
		if p.has(fullDisks) && s.Kind == stepWriteWAL {
			p.Steps[i].Amount = min(s.Amount, mostOnFullDisks)
		}
	}
	return p
}

// needs is the cluster for the plan's troubles.
func (p Plan) needs() Shape {
	return Shape{SmallDisks: p.has(fullDisks) || p.has(absentConsumer), Logical: p.has(absentConsumer)}
}

// nightRounds is how often outlastKeptWAL is called between the begin of the troubles and the first step. That WAL
// stands for the night or the weekend for which the troubles have lasted.
func (p Plan) nightRounds() int {
	const roundMB = outageSegments * segmentMB
	oneServerKeepsIt := p.has(absentArchive) || p.has(absentConsumer)
	switch {
	case p.has(fullDisks) && oneServerKeepsIt:
		return 1
	case p.has(fullDisks): // more than there is room for
		return freeOnFullDiskMB/roundMB + 2
	case p.has(absentConsumer): // more than a limit of 1 GB keeps, and far less than there is room for
		return 1024/roundMB + 2
	case p.has(absentArchive) || p.has(absentStandby):
		return 1
	}
	return 0
}
