package crm

import (
	"context"
	"fmt"
	"time"
)

// RepairsProperty returns the name of the cluster property in which a node notes its latest repairs. Only that node
// writes it, so no update is lost. Every record's name begins with "pgsqlms-", so the dot keeps this property from
// being mistaken for a record.
//
// The notes are not in the record, which has one writer: a standby's write could undo a promotion's.
func RepairsProperty(resource, node string) string {
	return "pgsqlms.repairs-" + resource + "-on-" + node
}

// SetRepairs writes the property named by RepairsProperty. Pacemaker then aborts a running transition and computes a
// new one.
func (c *Cluster) SetRepairs(ctx context.Context, resource, node, value string) error {
	return c.setClusterProperty(ctx, RepairsProperty(resource, node), value)
}

// RepairingAttribute returns the name of the private node attribute that the repair process changes every
// RepairingInterval as long as it lives. One that has given up leaves RepairEnded there.
func RepairingAttribute(resource string) string { return "repairing-" + resource }

// RepairingInterval is the time between two changes of RepairingAttribute.
const RepairingInterval = 10 * time.Second

// RepairEnded returns the value of RepairingAttribute for a process that has given up, under the primary of this
// timeline.
func RepairEnded(timeline uint32) string { return fmt.Sprintf("ended@%d", timeline) }
