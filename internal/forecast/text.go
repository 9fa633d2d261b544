package forecast

import (
	"strings"

	"pgsqlms/internal/console"
)

// Headline says in one sentence what would become of the primary.
func (f Forecast) Headline() string {
	text := "If " + console.And(f.Lost) + " were lost now, "
	switch f.Outcome {
	case PrimaryStays:
		return text + f.Primary + " would stay the primary"
	case Failover:
		if text += f.Primary + " would be promoted"; len(f.Candidates) > 1 {
			text += ", or " + strings.Join(f.Candidates[1:], " or ") + " if it has more WAL by then"
		}
		return text
	case ElectionWaits:
		return text + "no node would be promoted: the election would wait for " + f.Reason
	case NoFailover, NoQuorum:
	}
	return text + "there would be no primary: " + f.Reason
}

// Text continues a sentence that begins with "commits".
func (c Commits) Text() string {
	return map[Commits]string{
		Synchronous:  "continue, with a synchronous standby",
		Asynchronous: "continue; replication is asynchronous",
		OneCopy:      "continue without a synchronous standby, so each has only one copy until a standby returns",
		CommitsWait:  "wait until a standby returns",
		NoCommits:    "are not possible",
	}[c]
}

// Text says whether a commit could be lost.
func (s Safety) Text() string {
	return map[Safety]string{
		Safe:        "no acknowledged commit is lost",
		OnLostNodes: "the last acknowledged commits may be only on the lost nodes, so those disks must survive",
		AtRisk:      "the last acknowledged commits can be lost: the next primary need not have them",
	}[s]
}
