package crm

import (
	"context"
	"encoding/json"
	"fmt"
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
