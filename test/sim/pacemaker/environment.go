package pacemaker

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

const (
	exitReasonPrefix = "ocf-exit-reason:"
	meta             = "OCF_RESKEY_CRM_meta_"
)

func (t Timeouts) of(task scheduler.Task) time.Duration {
	switch task {
	case scheduler.Start:
		return t.Start
	case scheduler.Stop:
		return t.Stop
	case scheduler.Promote:
		return t.Promote
	case scheduler.Demote:
		return t.Demote
	case scheduler.Notify:
		return t.Notify
	default:
		return t.Monitor
	}
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// environment returns the variables that Pacemaker 2.1.5 gives to an action of the clone, but for those about its own
// logs.
func (n *node) environment(a *scheduler.Action) []string {
	config := &n.cluster.config
	env := []string{
		"OCF_ROOT=/usr/lib/ocf", "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1",
		"OCF_EXIT_REASON_PREFIX=" + exitReasonPrefix, "OCF_RESOURCE_INSTANCE=" + config.Resource,
		"OCF_RESOURCE_PROVIDER=heartbeat", "OCF_RESOURCE_TYPE=pgsqlms", "OCF_RESKEY_crm_feature_set=3.16.1",
		meta + "clone=" + strconv.Itoa(a.Instance), meta + "clone_max=" + strconv.Itoa(len(n.cluster.nodes)),
		meta + "clone_node_max=1", meta + "globally_unique=false", meta + "notify=true", meta + "master_max=1",
		meta + "master_node_max=1", meta + "promoted_max=1", meta + "promoted_node_max=1", meta + "on_node=" + n.Name,
		meta + "on_node_uuid=" + strconv.Itoa(n.Index+1), meta + "name=" + string(a.Task),
		meta + "timeout=" + milliseconds(config.Timeouts.of(a.Task)),
	}
	for _, name := range slices.Sorted(maps.Keys(config.Params)) {
		env = append(env, "OCF_RESKEY_"+name+"="+config.Params[name])
	}
	if d := n.daemons; d != nil && d.cib.remotePrimary != "" {
		env = append(env, "OCF_RESKEY_"+metadata.RemotePrimary+"="+d.cib.remotePrimary)
	}
	if a.Interval > 0 {
		role := "Unpromoted"
		if a.Expected == ocf.RunningPromoted {
			role = "Promoted"
		}
		env = append(env, meta+"interval="+milliseconds(a.Interval), meta+"role="+role)
	}
	if a.Task == scheduler.Notify {
		kind := "pre"
		if a.Post {
			kind = "post"
		}
		env = append(env, meta+"notify_type="+kind, meta+"notify_operation="+string(a.About))
	}
	if a.Lists != nil {
		env = append(env, n.cluster.notifyVariables(a.Lists)...)
	}
	return slices.Clip(env)
}

// notifyVariables follows add_notif_keys. An empty list is a single space.
func (c *Cluster) notifyVariables(l *scheduler.Lists) (env []string) {
	add := func(name string, words []string) {
		text := strings.Join(words, " ")
		if text == "" {
			text = " "
		}
		env = append(env, meta+"notify_"+name+"="+text)
	}
	for _, list := range []struct {
		name    string
		entries []scheduler.Entry
	}{
		{"active", l.Active}, {"promoted", l.Promoted}, {"master", l.Promoted}, {"unpromoted", l.Unpromoted},
		{"slave", l.Unpromoted},
		{"start", l.Start}, {"stop", l.Stop}, {"promote", l.Promote}, {"demote", l.Demote}, {"inactive", l.Inactive},
	} {
		var instances, nodes []string
		for _, e := range list.entries {
			instances, nodes = append(instances, c.config.Resource+":"+strconv.Itoa(e.Instance)), append(nodes, e.Node)
		}
		add(list.name+"_resource", instances)
		if list.name != "inactive" {
			add(list.name+"_uname", nodes)
		}
	}
	add("available_uname", c.names())
	add("all_uname", c.names())
	return env
}

func (c *Cluster) names() (names []string) {
	for _, n := range c.nodes {
		names = append(names, n.Name)
	}
	return names
}
