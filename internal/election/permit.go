package election

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/pg/wal"
)

// Permit is an administrator's permission to promote one node without the guard. Every promotion raises the record's
// serial before PostgreSQL is told to promote, so a permit serves one election, even if it is never removed.
type Permit struct {
	Serial uint64  // of the record under which the election waits
	LSN    wal.LSN // the node's end of WAL; if that moves, there has been a primary
	Until  int64   // in Unix time

	// Members are the nodes of the partition. One that joins may have the commits, long before it can vote.
	Members []string
}

// String returns the text in which the permit is published.
func (p Permit) String() string {
	var names []string
	for _, node := range slices.Sorted(slices.Values(p.Members)) {
		names = append(names, escape(node))
	}
	return fmt.Sprintf("serial=%d lsn=%s until=%d members=%s", p.Serial, p.LSN, p.Until, strings.Join(names, ","))
}

// ParsePermit parses the text that String returns. Any other text gives the zero Permit, which never holds.
func ParsePermit(s string) Permit {
	l := readLabels(s)
	p := Permit{Serial: l.number("serial", true), LSN: l.lsn("lsn", true), Until: int64(l.number("until", true))}
	members, _ := l.text("members", true)
	for name := range strings.SplitSeq(members, ",") {
		p.Members = append(p.Members, l.name(name))
	}
	if l.err != nil {
		return Permit{}
	}
	return p
}

// Holds reports whether the permit is for the election under record r, has not expired, and no node has joined. The
// administrator has accepted a loss in one situation only, and each condition ends the permit when that has changed.
func (p Permit) Holds(r *Record, members []string, now int64) bool {
	// n2 is promoted by its permit, and later hands the role to n3. When n3 is lost, the old permit must not let n2 win
	// without the guard again.
	sameElection := r != nil && r.Serial == p.Serial

	// The command that gave the permit was killed, and could not remove it. n2 must not be promoted hours later.
	inTime := now < p.Until

	// n1 returns with the commits just after the permit was given. They need not be lost any more.
	noneJoined := len(p.Joined(members)) == 0
	return sameElection && inTime && noneJoined
}

// Joined returns the members that were absent when the permit was given.
func (p Permit) Joined(members []string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(node string) bool { return containsName(p.Members, node) })
}

// Forced returns the outcome without the guard, if candidate has a permit. Its own vote then counts even if its data
// was replaced.
//
// The other rules still hold: a diverged candidate does not win, nor does a candidate with less WAL than another
// promotable voter.
func (v Vacancy) Forced(candidate Vote) Outcome {
	others := slices.DeleteFunc(slices.Clone(v.Votes), func(o Vote) bool { return sameName(o.Node, candidate.Node) })
	if candidate.LacksWAL {
		candidate = candidate.Under(v.Record, 0, false) // gives the vote its serial back
	}
	return Decide(Question{Candidate: candidate, Others: others, Record: v.Record, Waiting: v.Waiting, Setup: v.Setup})
}

// LeadsByForce reports whether node was promoted by a permit, and no other node has been promoted since.
func (r *Record) LeadsByForce(node string) bool {
	// Past has the latest promotion first. Ordinary promotions of node itself are skipped: a recovery in place after
	// the forced promotion changes nothing.
	n := slices.IndexFunc(r.Past, func(p Promotion) bool { return p.Forced || p.To != node })
	return n >= 0 && r.Past[n].To == node
}
