package trace

import (
	"context"
	"fmt"
	"strings"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
)

// cluster logs the promotion scores and the promotion record. The votes are logged where they are counted.
type cluster struct {
	system.Cluster
	*tracer
}

func (c cluster) NodeName(ctx context.Context) (string, error) {
	name, err := c.Cluster.NodeName(ctx)
	c.note("this node's name", err, "%s", name)
	return name, err
}

func (c cluster) Scores(ctx context.Context, resource string, nodes []string) (map[string]int, error) {
	scores, err := c.Cluster.Scores(ctx, resource, nodes)
	var each []string
	for _, node := range nodes {
		if score, has := scores[node]; has {
			each = append(each, fmt.Sprintf("%s has %d", node, score))
		} else {
			each = append(each, node+" has none")
		}
	}
	c.note("promotion scores", err, "%s", strings.Join(each, ", "))
	return scores, err
}

func (c cluster) SetScore(ctx context.Context, node, resource string, score int) error {
	err := c.Cluster.SetScore(ctx, node, resource, score)
	c.note("setting the promotion score of "+node, err, "%d", score)
	return err
}

func (c cluster) Property(ctx context.Context, resource string) (string, bool, error) {
	value, exists, err := c.Cluster.Property(ctx, resource)
	found := "none"
	if record, unreadable := election.ParseRecord(value); exists && unreadable != nil {
		found = unreadable.Error()
	} else if exists {
		found = fmt.Sprintf("%s is the primary of timeline %d; unfinished promotions: %d", record.Node,
			record.History.Timeline, len(record.Next))
	}
	c.note("promotion record", err, "%s", found)
	return value, exists, err
}
