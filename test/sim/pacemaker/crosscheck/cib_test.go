//go:build lab

package crosscheck

import (
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

var (
	config        = pacemaker.QuickStart()
	resourceNames = [...]string{scheduler.Database: config.Resource, scheduler.Address: "pgsql-ip"}
)

// cib writes a scheduler's input as XML.
type cib struct {
	strings.Builder
	scheduler.Input
}

func cibOf(in scheduler.Input) string {
	c := &cib{Input: in}
	c.printf(`<cib crm_feature_set="3.16.1" validate-with="none" admin_epoch="0" epoch="1" num_updates="0" `+
		`have-quorum="%t" dc-uuid=%q>`,
		in.Quorum, in.DC[1:])
	c.printf(`<configuration><crm_config>`)
	c.set("cluster_property_set", "options", "no-quorum-policy", in.NoQuorumPolicy, "maintenance-mode",
		fmt.Sprint(in.Maintenance))
	c.printf(`</crm_config><nodes>`)
	for _, n := range in.Nodes {
		c.printf(`<node id=%q uname=%q>`, n.Name[1:], n.Name)
		c.set("instance_attributes", "nodes-"+n.Name, "standby", fmt.Sprint(n.Standby))
		c.printf(`</node>`)
	}
	c.printf(`</nodes>`)
	c.resources()
	c.constraints()
	c.printf(`<rsc_defaults>`)
	c.set("meta_attributes", "defaults", "migration-threshold", fmt.Sprint(in.MigrationThreshold),
		"resource-stickiness", fmt.Sprint(scheduler.AddressStickiness))
	c.printf(`</rsc_defaults></configuration><status>`)
	for _, n := range in.Nodes {
		c.nodeState(n)
	}
	c.printf(`</status></cib>`)
	return c.String()
}

func (c *cib) printf(format string, args ...any) { fmt.Fprintf(c, format+"\n", args...) }

func (c *cib) set(element, id string, pairs ...string) {
	c.printf(`<%s id=%q>`, element, id)
	for i := 0; i < len(pairs); i += 2 {
		c.printf(`<nvpair id="%s-%d" name=%q value=%q/>`, id, i, pairs[i], pairs[i+1])
	}
	c.printf(`</%s>`, element)
}

// resources writes those of the manual setup. The fence device is there so that Pacemaker fences; it need not run for
// that.
func (c *cib) resources() {
	c.printf(`<resources><primitive id="fence" class="stonith" type="fence_ipmilan">`)
	c.set("meta_attributes", "fence-meta", "target-role", "Stopped")
	c.printf(`</primitive><clone id=%q>`, config.Clone)
	c.set("meta_attributes", "clone-meta", "promotable", "true", "notify", "true", "resource-stickiness",
		fmt.Sprint(c.Stickiness))
	c.printf(`<primitive id=%q class="ocf" provider="heartbeat" type="pgsqlms"><operations>`, config.Resource)
	c.printf(`<op id="promoted" name="monitor" interval="%dms" role="Promoted"/>`, c.PromotedInterval.Milliseconds())
	c.printf(`<op id="unpromoted" name="monitor" interval="%dms" role="Unpromoted"/>`,
		c.UnpromotedInterval.Milliseconds())
	c.printf(`</operations></primitive></clone>`)
	if c.VirtualIP {
		c.printf(`<primitive id="pgsql-ip" class="ocf" provider="heartbeat" type="IPaddr2"><operations>`)
		c.printf(`<op id="ip" name="monitor" interval="%dms"/></operations></primitive>`,
			scheduler.AddressInterval.Milliseconds())
	}
	c.printf(`</resources>`)
}

func (c *cib) constraints() {
	c.printf(`<constraints>`)
	if c.VirtualIP {
		c.printf(`<rsc_colocation id="with" rsc="pgsql-ip" with-rsc=%q with-rsc-role="Promoted" score="INFINITY"/>`,
			config.Clone)
		for _, order := range [][2]string{{"promote", "start"}, {"demote", "stop"}} {
			c.printf(`<rsc_order id="then-%[3]s" first=%[1]q first-action=%[2]q then="pgsql-ip" then-action=%[3]q `+
				`symmetrical="false" `+
				`kind="Mandatory"/>`, config.Clone, order[0], order[1])
		}
	}
	for _, l := range c.Locations {
		role := ""
		if l.Promoted {
			role = ` role="Promoted"`
		}
		if l.Unprobed {
			role += ` resource-discovery="never"`
		}
		if l.Until.IsZero() {
			c.printf(`<rsc_location id=%q rsc=%q node=%q score="%d"%s/>`, l.ID, config.Clone, l.Node, l.Score, role)
			continue
		}
		// The tools go by the real clock, so the end is put a day to the same side of that.
		end := time.Now().UTC().AddDate(0, 0, l.Until.Compare(c.Now))
		c.printf(`<rsc_location id=%q rsc=%q><rule id="%[1]s-rule" score="%[3]d" boolean-op="and"%s>`, l.ID,
			config.Clone, l.Score, role)
		c.printf(`<expression id="%s-node" attribute="#uname" operation="eq" value=%q/>`, l.ID, l.Node)
		if l.IfTarget {
			c.printf(`<expression id="%s-target" attribute=%q operation="defined"/>`, l.ID,
				crm.TargetAttribute(config.Resource))
		}
		c.printf(`<date_expression id="%s-end" operation="lt" end="%sZ"/></rule></rsc_location>`, l.ID,
			end.Format(time.DateTime))
	}
	c.printf(`</constraints>`)
}

func (c *cib) nodeState(n scheduler.Node) {
	word := func(is bool, yes string, no string) string { return map[bool]string{true: yes, false: no}[is] }
	c.printf(`<node_state id=%q uname=%q %s crmd=%q join=%q expected=%q>`, n.Name[1:], n.Name,
		word(n.Seen, fmt.Sprintf(`in_ccm="%t"`, n.InCluster), ""), word(n.Controller, "online", "offline"),
		word(n.Joined, "member", "down"),
		word(n.ExpectedUp, "member", "down"))
	attributes := []string{
		"fail-count-" + config.Resource + "#monitor_0", fmt.Sprint(n.FailCount), "shutdown", word(n.Shutdown, "1", "0"),
	}
	if n.HasScore {
		attributes = append(attributes, crm.ScoreAttribute(config.Resource), fmt.Sprint(n.Score))
	}
	if n.Target {
		attributes = append(attributes, crm.TargetAttribute(config.Resource), "true")
	}
	c.printf(`<transient_attributes id=%q>`, n.Name[1:])
	c.set("instance_attributes", "status-"+n.Name, attributes...)
	c.printf(`</transient_attributes><lrm id=%q><lrm_resources>`, n.Name[1:])
	for r, kind := range []string{scheduler.Database: "pgsqlms", scheduler.Address: "IPaddr2"} {
		if n.History[r] != (scheduler.History{}) {
			c.printf(`<lrm_resource id=%q class="ocf" provider="heartbeat" type=%q>`, resourceNames[r], kind)
			h, name := n.History[r], resourceNames[r]
			c.operation(name, name+"_last_0", h.Last)
			c.operation(name, name+"_last_failure_0", h.LastFailure)
			for _, op := range h.Monitors {
				c.operation(name, fmt.Sprintf("%s_monitor_%d", name, op.Interval.Milliseconds()), op)
			}
			c.printf(`</lrm_resource>`)
		}
	}
	c.printf(`</lrm_resources></lrm></node_state>`)
}

// operation writes an entry of a history. Pacemaker orders pending ones by their transitions, for which the call ID
// stands here.
func (c *cib) operation(resource, id string, op scheduler.Operation) {
	if op.Task == "" {
		return
	}
	key := fmt.Sprintf("%s_%s_%d", resource, op.Task, op.Interval.Milliseconds())
	call, code, status := op.Call, int(op.Code), 0
	switch {
	case op.Pending:
		call, code, status = -1, 193, -1
	case op.TimedOut:
		status = 2
	}
	transition := fmt.Sprintf("1:%d:%d:00000000-0000-0000-0000-000000000000", op.Call, op.Expected)
	c.printf(`<lrm_rsc_op id=%q operation_key=%q operation=%q interval="%d" call-id="%d" rc-code="%d" op-status="%d" `+
		`transition-key=%q `+
		`transition-magic="%d:%d;%s" last-rc-change="%d" crm_feature_set="3.16.1" op-digest=%q/>`,
		id, key, op.Task, op.Interval.Milliseconds(), call, code, status, transition, status, code, transition,
		1e9+op.Sequence,
		digest(op))
}

// digest returns that of an operation without parameters. With another one Pacemaker would restart the resource.
func digest(op scheduler.Operation) string {
	if op.Interval > 0 {
		return "4811cef7f7f94e3a35a70be7916cb2fd" // with the default timeout
	}
	return "f2317cad3d54cec5d7d7aa7d0bf35cf8"
}
