package crm

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// WatchdogDevice is the name by which a fencing level refers to the node's watchdog. Pacemaker registers this device by
// itself; a resource of that name only limits it to some nodes.
const WatchdogDevice = "watchdog"

// WatchdogAgent is the agent of a resource called WatchdogDevice.
const WatchdogAgent = "fence_watchdog"

// MayFence reports whether the device names node, or names no node at all and leaves the choice to its agent.
func (d FenceDevice) MayFence(node string) bool {
	return d.Names(node) || d.Params["pcmk_host_list"]+d.Params["pcmk_host_map"] == "" ||
		d.Params["pcmk_host_check"] == "none"
}

// WatchdogCovers reports whether Pacemaker may assume that a lost node has reset itself by its watchdog
// (node_does_watchdog_fencing in the fencer).
func (c CIB) WatchdogCovers(node string) bool {
	return c.WatchdogFencing() && !slices.ContainsFunc(c.FenceDevices, func(d FenceDevice) bool {
		return d.Name == WatchdogDevice && !d.MayFence(node)
	})
}

// DevicesFor returns the configured devices that may fence a node, without the watchdog.
func (c CIB) DevicesFor(node string) (names []string) {
	for _, device := range c.FenceDevices {
		if device.Agent != WatchdogAgent && device.MayFence(node) {
			names = append(names, device.Name)
		}
	}
	return names
}

// WatchdogWaitFor returns how long Pacemaker waits for a lost node's watchdog, or 0 if it does not or that is unknown.
// always is false if a device may fence the node first, or its lease may run out.
func (c CIB) WatchdogWaitFor(node string) (wait time.Duration, always bool) {
	if _, wait = c.WatchdogWait(); wait <= 0 || !c.WatchdogCovers(node) {
		return 0, false
	}
	return wait, len(c.DevicesFor(node)) == 0 && !c.TriesLeaseFirst(node)
}

// FencingLevels returns the devices of each fencing level of a node, in the order in which the levels are tried. All
// devices of a level must succeed. Levels for the node's name take precedence over those for a pattern or an attribute
// (find_topology_for_host in the fencer).
func (c CIB) FencingLevels(node string) (levels [][]string) {
	if c.root == nil {
		return nil
	}
	byName, byRule := map[int][]string{}, map[int][]string{}
	for _, e := range c.root.FindElements(levelsPath) {
		index, devices := number(attr(e, "index")), strings.Fields(strings.ReplaceAll(attr(e, "devices"), ",", " "))
		value, hasAttribute := c.nodeAttributes[node][attr(e, "target-attribute")]
		switch {
		case strings.EqualFold(attr(e, "target"), node):
			byName[index] = devices
		case matchesNode(attr(e, "target-pattern"), node), hasAttribute && value == attr(e, "target-value"):
			byRule[index] = devices
		}
	}
	if len(byName) == 0 {
		byName = byRule
	}
	for _, index := range slices.Sorted(maps.Keys(byName)) {
		levels = append(levels, byName[index])
	}
	return levels
}

// matchesNode reports whether an extended regular expression matches the name. An empty or malformed one matches
// nothing.
func matchesNode(expression, node string) bool {
	re, err := regexp.CompilePOSIX(expression)
	return expression != "" && err == nil && re.MatchString(node)
}
