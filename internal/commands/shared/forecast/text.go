package forecast

import (
	"strings"

	"pgsqlms/internal/text/console"
)

// Headline says in one sentence what would become of the primary.
func (f Forecast) Headline() string {
	text := "If " + console.And(f.Lost) + " were lost now, "
	switch f.Outcome {
	case PrimaryStays:
		return text + f.Primary + " would stay the primary" + f.reservation()
	case Failover:
		if text += f.Primary + " would be promoted"; len(f.Candidates) > 1 {
			text += ", or " + strings.Join(f.Candidates[1:], " or ") + " if it has more WAL by then"
		}
		return text + f.reservation()
	case ElectionWaits:
		return text + "no node would be promoted: the election would wait for " + f.Reason
	case NoFailover, NoQuorum:
	}
	return text + "there would be no primary: " + f.Reason
}

// reservation continues the headline if there are obstacles.
func (f Forecast) reservation() string {
	switch {
	case len(f.Obstacles) == 0:
		return ""
	case f.Commits == CommitsWait:
		return ", but commits could hang"
	case f.Commits == Hindered:
		return ", but clients could fail"
	}
	return ", but a standby could be unable to follow"
}

// Text continues a sentence that begins with "commits".
func (c Commits) Text() string {
	return map[Commits]string{
		Synchronous:  "continue, with a synchronous standby",
		Asynchronous: "continue; replication is asynchronous",
		OneCopy:      "continue without a synchronous standby, so each has only one copy until a standby returns",
		CommitsWait:  "wait until a standby streams",
		Hindered:     "can fail until the obstacles are removed",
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
