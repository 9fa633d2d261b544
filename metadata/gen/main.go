// Command gen writes docs/reference*.md, docs/dev/agent-internals.md and the manual pages in man/ from the tables of
// the package metadata. Its argument is the root of the checkout.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/commands"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: gen ROOT")
		os.Exit(2)
	}
	all, err := pages(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "gen:", err)
		os.Exit(1)
	}
	for name, text := range all {
		if err := os.WriteFile(filepath.Join(os.Args[1], name), []byte(text), 0o644); err != nil {
			fmt.Fprintln(os.Stderr, "gen:", err)
			os.Exit(1)
		}
	}
}

// pages are the files to write, with everything that the agent's packages have to add to them.
func pages(root string) (map[string]string, error) {
	all, exits, err := commands.Manual()
	if err != nil {
		return nil, err
	}
	// Pacemaker's to call
	all = slices.DeleteFunc(all, func(c metadata.Command) bool { return c.Name == "alert" })
	documents, err := objects(root, all)
	if err != nil {
		return nil, err
	}
	facts := metadata.Facts{Reasons: reasons(), Scores: scores, Commands: all, Exits: exits,
		Metrics: status.Metrics(), Codes: rowsOf(codes()), Checks: rowsOf(checks)}
	return map[string]string{
		"docs/reference.md":           metadata.Reference(facts),
		"docs/reference-messages.md":  metadata.MessageReference(facts),
		"docs/reference-commands.md":  metadata.CommandReference(facts),
		"docs/reference-json.md":      metadata.JSONReference(documents),
		"docs/dev/agent-internals.md": metadata.InternalReference(),
		"man/ocf_heartbeat_pgsqlms.7": metadata.AgentManual(),
		"man/pgsqlms.8":               metadata.CommandManual(all, exits),
	}, nil
}

func reasons() []metadata.Reason {
	var rows []metadata.Reason
	for _, r := range reason.All() {
		rows = append(rows, metadata.Reason{Name: r.Name, Code: int(r.Code), Text: r.Text, Help: r.Help})
	}
	return rows
}

var scores = []metadata.Score{
	{Value: election.ScorePrimary, Meaning: "is the primary"},
	{Value: election.ScoreBest,
		Meaning: "is the best standby. Standbys are ranked by their flaws, then by their priority, and then by " +
			"their amount of WAL; the next ones have 990, 980, and so on"},
	{Value: election.ScoreFirstStart,
		Meaning: "is to be promoted, because it was the last primary or has won the election. This score is used " +
			"while no other node has a score yet"},
	{Value: election.ScoreNotReady, Meaning: "is a standby that is being set up, or lags by more than `maxlag`"},
	{Value: election.ScoreSuspended, Meaning: "could be promoted, but the election waits for another node's vote"},
	{Value: election.ScoreNotConnected, Meaning: "does not stream from the primary"},
	{Value: election.ScoreBanned,
		Meaning: "has not streamed since its promotion was refused, or a switchover to it was cancelled. To " +
			"Pacemaker this is `-INFINITY`"},
	{Value: election.ScoreBannedSuspended,
		Meaning: "was chosen for promotion, but that promotion waits for another node's vote. To Pacemaker this is " +
			"`-INFINITY`"},
	{Value: election.ScoreNever,
		Meaning: "streams but must not be promoted, because a constraint forbids that, or because it is a delayed " +
			"standby. To Pacemaker this is `-INFINITY`"},
}
