package trace

import (
	"context"
	"fmt"
	"strings"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/election"
)

// surveyCluster logs the promotion scores and the promotion record.
func surveyCluster(ctx context.Context, env action.Env) {
	t := &tracer{log: env.Log}
	scores, err := describeScores(ctx, env)
	t.note("promotion scores", err, "%s", scores)
	record, err := describeRecord(ctx, env)
	t.note("promotion record", err, "%s", record)
}

func describeScores(ctx context.Context, env action.Env) (string, error) {
	nodes, err := env.CRM.Members(ctx)
	if err != nil {
		return "", err
	}
	scores, err := env.CRM.Scores(ctx, env.Req.Instance, nodes)
	var each []string
	for _, node := range nodes {
		if score, has := scores[node]; has {
			each = append(each, fmt.Sprintf("%s has %d", node, score))
		} else {
			each = append(each, node+" has none")
		}
	}
	return strings.Join(each, ", "), err
}

func describeRecord(ctx context.Context, env action.Env) (string, error) {
	value, exists, err := env.CRM.Property(ctx, env.Req.Instance)
	if err != nil || !exists {
		return "none", err
	}
	record, err := election.ParseRecord(value)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s was promoted, and began timeline %d; unfinished promotions: %d", record.Node,
		record.History.Timeline, len(record.Next)), nil
}
