package crm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/beevik/etree"
)

// LeaseAgent is the name under which this program is a fence agent. Its device resets no node: it confirms that the
// lease of a lost primary has run out. So it is not among the FenceDevices.
const LeaseAgent = "fence_pgsqlms"

// LeaseAgentPath is where Pacemaker looks for that agent.
const LeaseAgentPath = "/usr/sbin/" + LeaseAgent

const levelsPath = "./configuration/fencing-topology/fencing-level"

// LeaseDevice returns the name of the device with the LeaseAgent, or "" if there is none.
func (c CIB) LeaseDevice() (name string) {
	if c.root == nil {
		return ""
	}
	eachPrimitive(c.root, func(e, template *etree.Element) {
		if agentAttribute(e, template, "type") == LeaseAgent {
			name = attr(e, "id")
		}
	})
	return name
}

// IsLeaseDisabled reports whether the administrator has disabled the LeaseDevice.
func (c CIB) IsLeaseDisabled() (is bool) {
	c.withPrimitive(c.LeaseDevice(), func(e, template *etree.Element) {
		is = strings.EqualFold(c.reader("").resource(e, template).Meta["target-role"], "Stopped")
	})
	return is
}

// TriesLeaseFirst reports whether the LeaseDevice is enabled and a node's first level of fencing, and its watchdog the
// second.
func (c CIB) TriesLeaseFirst(node string) bool {
	levels := [][]string{{c.LeaseDevice()}, {WatchdogDevice}}
	return !c.IsLeaseDisabled() && slices.EqualFunc(c.FencingLevels(node), levels, slices.Equal)
}

// HiddenByLease returns the fence devices that Pacemaker does not use, because those levels do not name them. The
// second level is left if the administrator has deleted the LeaseDevice.
func (c CIB) HiddenByLease() (devices []string) {
	isOther := func(device string) bool { return device != c.LeaseDevice() && device != WatchdogDevice }
	for _, node := range c.NodeNames {
		if named := slices.Concat(c.FencingLevels(node)...); len(named) > 0 && !slices.ContainsFunc(named, isOther) {
			devices = append(devices, c.DevicesFor(node)...)
		}
	}
	slices.Sort(devices)
	return slices.Compact(devices)
}

// DeleteLease deletes a resource's LeaseDevice and its levels.
func (c *Cluster) DeleteLease(ctx context.Context, cib CIB, r Resource) error {
	ids := cib.leaseIDs(r)
	if len(ids) == 0 {
		return errors.New("the fencing levels are the administrator's")
	}
	return c.Delete(ctx, Deletion{ids: ids})
}

// MayGetLeaseDevice reports whether the cluster has no other fence device and no levels, and a Pacemaker that takes
// the watchdog as a level. That is 2.1.2 or newer. The device itself may be left from levels that were cleared, and
// the second level from a device that was deleted.
func (c CIB) MayGetLeaseDevice(resource string) bool {
	hasLevels := c.root != nil && slices.ContainsFunc(c.root.FindElements(levelsPath), func(level *etree.Element) bool {
		return c.LeaseDevice() != "" || attr(level, "id") != resource+"-lease-level-2"
	})
	isRecent := parseFeatureSet(c.FeatureSet()).atLeast(featureSet{3, 13})
	return isRecent && c.WatchdogFencing() && len(c.FenceDevices) == 0 && !hasLevels
}

// NewLeaseDevice returns the change that adds the device for a resource, and those levels for every node, also a future
// one. Levels that name a node take their place.
//
// The device has no monitor, which could only fail. It is tried once, because the watchdog's time begins after it.
// The agent bounds itself. Its timeouts are long because they bound both levels up to Pacemaker 2.1.5
// (get_op_total_timeout in fenced_remote.c).
func NewLeaseDevice(resource string) Change {
	name, configuration := resource+"-lease", etree.NewElement("configuration")
	device := addElement(part(configuration, "resources"), "primitive", "id", name, "class", "stonith",
		"type", LeaseAgent)
	addSet(device, "instance_attributes", name+"-instance_attributes", name+"-instance_attributes", values{
		"pcmk_host_check": "none", "pcmk_reboot_retries": "1", "pcmk_off_retries": "1",
		"pcmk_reboot_timeout": "120s", "pcmk_off_timeout": "120s",
	})
	addSet(device, "meta_attributes", name+"-meta", name, values{"resource-stickiness": "100"})
	for i, level := range []string{name, WatchdogDevice} {
		index := strconv.Itoa(i + 1)
		addElement(part(configuration, "fencing-topology"), "fencing-level", "id", name+"-level-"+index,
			"target-pattern", ".*", "index", index, "devices", level)
	}
	return changeOf(configuration, "--modify", "--scope", "configuration")
}

// RingDir is where Corosync writes the id of each new membership.
const RingDir = "/var/lib/corosync"

// Ring returns that id, as bytes that are only good for a comparison. It is empty if it cannot be read.
func Ring() (all string) {
	paths, _ := filepath.Glob(RingDir + "/ringid_*") // the pattern is valid
	for _, path := range paths {
		id, err := os.ReadFile(path)
		if err != nil {
			return ""
		}
		all += string(id)
	}
	return all
}

// AwaitTokenRound returns when Corosync's token has gone round since the call. attrd shows a value only after Corosync
// has delivered it, for which this node needs the token. One such visit may be by a token that was already here, so
// there are two. attribute is a private one that serves nothing else.
func (c *Cluster) AwaitTokenRound(ctx context.Context, node, attribute string, marks [2]string) error {
	for _, mark := range marks {
		if err := c.SetPrivate(ctx, node, attribute, mark); err != nil {
			return err
		}
		for shown := ""; shown != mark; { // each query takes some milliseconds, and fails when ctx has ended
			var err error
			if shown, _, err = c.Private(ctx, node, attribute); err != nil {
				return fmt.Errorf("Corosync has not delivered a message: %w", err) //nolint:staticcheck // a name
			}
		}
	}
	return nil
}
