// Package attribute lists the private node attributes that the agent writes, and publishes those that a monitor keeps
// up to date.
package attribute

import (
	"time"

	"pgsqlms/internal/agent/timing"
)

// Lifetime says how long a value holds. Every value is also lost when the node's attrd restarts.
type Lifetime int

// The lifetimes.
const (
	Node     Lifetime = iota // it outlasts a start, a stop and a change of role
	Role                     // a start, a stop or a change of role may make it outdated
	Election                 // until the promotion that it was given for
	Request                  // until another process has answered it
)

// Attribute is a private node attribute. Its full name ends with the name of the resource.
type Attribute struct {
	Name     string
	Owner    string // the package that writes it
	Lifetime Lifetime

	// cache returns where the state file has the last value, and when that was written or checked. It is nil for an
	// attribute that its owner writes without the Publisher.
	cache    func(*State) (value *string, at *time.Time)
	checksum bool          // the value is long, and only its checksum is cached
	renewal  time.Duration // an unchanged value is written again after this time; zero for never
}

// ListPrepared is the usual value of KeepsList.
const ListPrepared = "yes"

// The attributes of the Publisher.
var (
	// Version is the version of the node's agent.
	Version = Attribute{
		Name: "version", Owner: "nodestatus", Lifetime: Node,
		cache: func(s *State) (*string, *time.Time) { return &s.PublishedVersion, &s.VersionCheckedAt },
	}
	// SelfTest is a nodereport.SelfTest.
	SelfTest = Attribute{
		Name: "self-test", Owner: "nodestatus", Lifetime: Node, checksum: true,
		cache: func(s *State) (*string, *time.Time) { return (*string)(&s.SelfTestChecksum), &s.SelfTestedAt },
	}
	// TLS is a nodereport.TLS.
	TLS = Attribute{
		Name: "tls", Owner: "encryption", Lifetime: Node, checksum: true,
		cache: func(s *State) (*string, *time.Time) { return &s.TLSChecksum, &s.TLSTriedAt },
	}
	// NextStart is a pg.NextStart.
	NextStart = Attribute{
		Name: "next-start", Owner: "restart", Lifetime: Node,
		cache: func(s *State) (*string, *time.Time) { return &s.NextStart, new(time.Time) },
	}
	// Slots has the positions of a primary's slots.
	Slots = Attribute{
		Name: "slots", Owner: "slots", Lifetime: Role, renewal: timing.RepublishInterval,
		cache: func(s *State) (*string, *time.Time) { return &s.SlotsPublished, &s.SlotsPublishedAt },
	}
	// Archived names the last segment before the archive's end; see package archive. The primary sets it on every node.
	Archived = Attribute{
		Name: "archived", Owner: "archive", Lifetime: Role, renewal: timing.RepublishInterval,
		cache: func(s *State) (*string, *time.Time) { return &s.ArchivePublished, &s.ArchivePublishedAt },
	}
	// KeepsList says that a node's agent supports the parameter sync, and has prepared its setting.
	KeepsList = Attribute{
		Name: "keeps-list", Owner: "syncrep", Lifetime: Role,
		cache: func(s *State) (*string, *time.Time) { return &s.KeepsList, new(time.Time) },
	}
	// Status is a nodereport.Status, which also sets the public attribute that crm_mon shows. Its text is cached.
	Status = Attribute{
		Name: "status", Owner: "nodestatus", Lifetime: Node,
		cache: func(s *State) (*string, *time.Time) { return &s.StatusText, &s.StatusWrittenAt },
	}
)

// Table has every private attribute that the agent writes.
var Table = []Attribute{
	Version, SelfTest, TLS, NextStart, Slots, Archived, KeepsList, Status,

	// An election relies on when, and in which order, these are written and read. So no cache may skip a write.
	{Name: "lsn_location", Owner: "vote/ballot", Lifetime: Election},
	{Name: "ballot", Owner: "vote/ballot", Lifetime: Election},
	{Name: "shutdown_lsn", Owner: "vote/ballot", Lifetime: Election},
	{Name: "witness", Owner: "vote/ballot", Lifetime: Election},
	{Name: "summons", Owner: "vote/ballot", Lifetime: Request},
	{Name: "stored", Owner: "record", Lifetime: Role},

	// These are written at each occasion.
	{Name: "clients", Owner: "clients", Lifetime: Node}, // its name ends with that of the virtual IP
	{Name: "cascade", Owner: "slots", Lifetime: Role},
	{Name: "permanent-slots", Owner: "slots", Lifetime: Role},
	{Name: "misses", Owner: "judge", Lifetime: Role},
	{Name: "crashes", Owner: "crash", Lifetime: Node},
	{Name: "diverged", Owner: "diverge", Lifetime: Node},
	{Name: "alone", Owner: "diverge", Lifetime: Node},
	{Name: "checkpoint", Owner: "diverge", Lifetime: Request},
}
