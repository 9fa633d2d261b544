package crm

import (
	"context"

	"github.com/beevik/etree"
)

// WatchdogTest is the name of a systemd unit that freezes sbd, of the resource that runs it, and of the node attribute
// without which that resource runs nowhere. The attribute is transient, so the reset ends the test even if the resource
// is never deleted.
//
// A request to fence the node would not test its watchdog: Pacemaker reboots the machine itself then (pcmk__panic).
const WatchdogTest = "pgsqlms-watchdog-test"

// The ids of that resource's constraints.
const (
	watchdogTestPlace = WatchdogTest + "-place"
	watchdogTestOnce  = WatchdogTest + "-once"
)

// StartWatchdogTest has Pacemaker freeze sbd on a node, once.
func (c *Cluster) StartWatchdogTest(ctx context.Context, node string) error {
	configuration := etree.NewElement("configuration")
	resources, constraints := configuration.CreateElement("resources"), configuration.CreateElement("constraints")
	unit := addElement(resources, "primitive", "id", WatchdogTest, "class", "systemd", "type", WatchdogTest)
	operations := unit.CreateElement("operations")
	for _, name := range []string{"start", "stop"} { // systemd first reloads all units
		addElement(operations, "op", "id", WatchdogTest+"-"+name, "name", name, "interval", "0s", "timeout", "100s")
	}
	addElement(constraints, "rsc_location", "id", watchdogTestPlace, "rsc", WatchdogTest, "node", node, "score", "0",
		"resource-discovery", "exclusive")
	once := addElement(constraints, "rsc_location", "id", watchdogTestOnce, "rsc", WatchdogTest)
	rule := addElement(once, "rule", "id", watchdogTestOnce+"-rule", "score", "-INFINITY")
	addElement(rule, "expression", "id", watchdogTestOnce+"-unmarked", "attribute", WatchdogTest,
		"operation", "not_defined")
	if err := c.Apply(ctx, changeOf(configuration, "--modify", "--scope", "configuration")); err != nil {
		return err
	}
	_, err := c.run(ctx, "attrd_updater", "-n", WatchdogTest, "-N", node, "--update=true")
	return err
}

// HasWatchdogTest reports whether that resource is configured.
func (c CIB) HasWatchdogTest() bool { return c.HasID(WatchdogTest) }

// EndWatchdogTest removes what StartWatchdogTest has created, with any failure of it. The attribute goes first, so that
// an interrupted call leaves the resource, by which the next one knows that it is needed.
func (c *Cluster) EndWatchdogTest(ctx context.Context, cib CIB) error {
	for _, l := range cib.Locations {
		if l.ID != watchdogTestPlace {
			continue
		}
		if _, err := c.run(ctx, "attrd_updater", "-n", WatchdogTest, "-N", l.Node, "-D"); err != nil && !isAbsent(err) {
			return err
		}
		if cib.FailCount(l.Node, WatchdogTest) > 0 {
			if err := c.Cleanup(ctx, WatchdogTest, l.Node); err != nil {
				return err
			}
		}
	}
	return c.Delete(ctx, Deletion{ids: []string{WatchdogTest, watchdogTestPlace, watchdogTestOnce}})
}
