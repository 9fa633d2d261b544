package crm

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
)

// PoolsProperty returns the name of the cluster property with the connection strings of the pools that are paused for a
// resource, as a JSON array. The dot is as in RepairsProperty.
func PoolsProperty(resource string) string { return "pgsqlms.pools-" + resource }

// Pools returns the connection strings in that property.
func (c CIB) Pools(resource string) (conninfos []string, err error) {
	name := PoolsProperty(resource)
	if text := c.Properties[name]; text != "" && json.Unmarshal([]byte(text), &conninfos) != nil {
		return nil, fmt.Errorf("the cluster property %s is no list of pools", name)
	}
	return conninfos, nil
}

// SetPools writes that property, or deletes it if there is no pool.
func (c *Cluster) SetPools(ctx context.Context, resource string, conninfos []string) error {
	if len(conninfos) == 0 {
		return c.deleteClusterProperty(ctx, PoolsProperty(resource))
	}
	text, _ := json.Marshal(conninfos) // strings cannot fail
	return c.setClusterProperty(ctx, PoolsProperty(resource), string(text))
}

const pausePrefix = "pause-of-"

// PauseID stands for the constraint in the CommandNote of a command that pauses the stored pools. The agents resume
// them when they remove that note.
func PauseID(resource string) string { return pausePrefix + resource }

// IsPause reports whether the note has the PauseID of a resource.
func (n CommandNote) IsPause() bool { return strings.HasPrefix(n.ID, pausePrefix) }
