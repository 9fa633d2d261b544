package crm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/beevik/etree"
)

// FenceDevice is a fence device as it is configured.
type FenceDevice struct {
	Name   string
	Agent  string // as in fence_ipmilan
	Params map[string]string
}

// Names reports whether the device's parameters list node as a target; see pacemaker-fenced(7). For a device that lists
// none, its fence agent decides which nodes it can fence.
func (d FenceDevice) Names(node string) bool {
	for _, name := range []string{"pcmk_host_list", "pcmk_host_map"} {
		for _, target := range strings.FieldsFunc(d.Params[name], func(r rune) bool {
			return strings.ContainsRune(" \t\n,;", r)
		}) {
			target, _, _ = strings.Cut(target, ":")
			if strings.EqualFold(target, node) {
				return true
			}
		}
	}
	return false
}

func (r reader) fenceDevices() (found []FenceDevice) {
	eachPrimitive(r.root, func(e, template *etree.Element) {
		agent := agentAttribute(e, template, "type")
		if agentAttribute(e, template, "class") == "stonith" && agent != LeaseAgent {
			found = append(found, FenceDevice{attr(e, "id"), agent, r.resource(e, template).Params})
		}
	})
	return found
}

// hasPriority reports whether any resource has the meta attribute priority.
func (r reader) hasPriority() (found bool) {
	eachPrimitive(r.root, func(e, template *etree.Element) {
		found = found || isDelay(r.resource(e, template).Meta["priority"])
	})
	return found
}

// delayParams are the parameters that delay fencing by one device. The first two are Pacemaker's, see
// pacemaker-fenced(7); the last belongs to the fence agents.
var delayParams = []string{"pcmk_delay_base", "pcmk_delay_max", "delay"}

// FencingDelays returns the settings that make one node wait when two try to fence each other, as in "delay=10s of
// fence-n1". It returns priority-fencing-delay as idle if no resource has a priority, since it then delays nothing.
func (c CIB) FencingDelays() (delays []string, idle string) {
	const property = "priority-fencing-delay"
	if value := c.Properties[property]; isDelay(value) && c.prioritized {
		delays = append(delays, property+"="+value)
	} else if isDelay(value) {
		idle = property + "=" + value
	}
	for _, device := range c.FenceDevices {
		for _, name := range delayParams {
			if value := device.Params[name]; isDelay(value) {
				delays = append(delays, name+"="+value+" of "+device.Name)
			}
		}
	}
	return delays, idle
}

// isDelay reports whether text contains a number other than zero. Delays may be given per node, as in n1:0;n2:10s.
func isDelay(text string) bool {
	return slices.ContainsFunc(strings.Split(text, ";"), func(part string) bool {
		if _, of, found := strings.Cut(part, ":"); found {
			part = of
		}
		return strings.ContainsAny(part, "123456789")
	})
}

// Fencers asks the local fencer which devices this node could use to fence node: those that no constraint keeps off
// this node, and whose parameters or agent list the target.
func (c *Cluster) Fencers(ctx context.Context, node string) (devices []string, err error) {
	const tool = "stonith_admin"
	out, err := c.run(ctx, tool, "--list", node, "--output-as=xml")
	if err != nil {
		return nil, err
	}
	root, err := rootOf(out, "pacemaker-result")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", tool, err)
	}
	for _, item := range root.FindElements("./list/item") {
		devices = append(devices, item.Text())
	}
	return devices, nil
}

// Reboot has the fencer reset a node, and waits until that is confirmed or has failed. Each device gets the time that
// the cluster itself would give it. tag becomes part of the client's name, in the fencer's history and log.
func (c *Cluster) Reboot(ctx context.Context, cib CIB, node, tag string) error {
	const defaultTimeout = time.Minute // of the property, see pacemaker-schedulerd(7)
	timeout, set := Duration(cmp.Or(cib.Properties["fencing-timeout"], cib.Properties["stonith-timeout"]))
	if !set || timeout < time.Second {
		timeout = defaultTimeout
	}
	_, err := c.run(ctx, "stonith_admin", "--reboot", node, "--timeout", strconv.Itoa(int(timeout.Seconds())),
		"--tag", tag)
	return err
}
