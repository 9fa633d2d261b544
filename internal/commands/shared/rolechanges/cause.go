package rolechanges

import (
	"fmt"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// CauseText describes the cause of a promotion. It is empty if none was recorded.
func CauseText(cause election.Cause, subject, from string) string {
	switch cause {
	case election.CauseFenced:
		return from + " was fenced"
	case election.CauseFailed:
		return failedText(subject, from)
	case election.CauseShutdown:
		return from + " was shut down"
	case election.CauseStandby:
		return from + " was put into standby mode"
	case election.CauseMoved:
		return "moved by constraint " + subject
	case election.CauseNoPrimary:
		return "there was no primary"
	case election.CauseRecovered:
		if subject != "" {
			return failedText(subject, from) + ", recovered there"
		}
		return "recovered where it was"
	case election.CauseHandover:
		return from + " was stopped"
	case election.CauseSwitched:
		return "switchover"
	}
	return string(cause) // from a newer agent
}

// Reason is CauseText for people: it names what an administrator has done. The words of CauseText are in JSON, and
// stay.
func (p Promotion) Reason() string {
	switch {
	case p.Forced:
		return "forced by pgsqlms failover"
	case p.Adopted:
		return "pgsqlms adopt"
	case p.Command != "":
		return "pgsqlms " + p.Command
	case p.Cause == election.CauseShutdown:
		return p.From + " was shut down or rebooted"
	case p.Cause == election.CauseHandover:
		return p.From + " was stopped or lost"
	case p.Cause == election.CauseSwitched:
		return "moved by Pacemaker"
	case p.Cause == election.CauseNoPrimary && p.Replaced != "":
		return "the primary had been down"
	}
	return CauseText(p.Cause, p.Subject, p.From)
}

// Class says whether somebody has asked for a promotion. Hooks get these words.
type Class string

// The classes.
const (
	ClassPlanned Class = "planned"
	ClassFailure Class = "failure"
	ClassUnknown Class = "unknown"
)

// Class is planned only if an administrator's request is on record. Pacemaker also moves the role by itself, and a
// start without a primary may follow a power loss.
func (p Promotion) Class() Class {
	switch {
	case p.Forced, p.Cause == election.CauseFenced, p.Cause == election.CauseFailed,
		p.Cause == election.CauseRecovered && p.Subject != "":
		return ClassFailure
	case p.Adopted, p.Cause == election.CauseMoved, p.Cause == election.CauseStandby,
		p.Cause == election.CauseShutdown:
		return ClassPlanned
	}
	return ClassUnknown
}

// failedText describes a failed action. A reported failure means that the agent found the postmaster killed.
func failedText(task, node string) string {
	if task == crm.ReportedTask {
		return "PostgreSQL of " + node + " was killed"
	}
	return fmt.Sprintf("%s of %s failed", task, node)
}

// KeepsFailingBack is election.Record.KeepsFailingBack for the record in the CIB.
func (s Sources) KeepsFailingBack(node string) bool {
	r, err := s.Record()
	return err == nil && r.KeepsFailingBack(node)
}
