package explain

import (
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// crashView is a crash of the primary after which the agent started it again in place, without a promotion.
type crashView struct {
	At      time.Time `json:"time"`         // when the postmaster ended
	Node    string    `json:"node"`         // the primary
	Seconds float64   `json:"took_seconds"` // until PostgreSQL accepted connections
}

const crashesHeading = "Crashes recovered in place"

func crashesOf(crashes []journal.Crash) []crashView {
	all := []crashView{}
	for _, c := range crashes {
		all = append(all, crashView{c.Time, c.Node, c.Took.Seconds()})
	}
	return all
}

func crashRemarks(crashes []crashView) (all []cli.Remark) {
	for _, c := range crashes {
		text := fmt.Sprintf("%s: the postmaster was killed; PostgreSQL accepted connections again after %.1f s",
			console.Time(c.At), c.Seconds)
		all = append(all, cli.Remark{Node: c.Node, Text: text})
	}
	return all
}
