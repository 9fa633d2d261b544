package lab

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/metadata"
)

// With Config.Init the cluster is made as in the quick start: Debian's instance on the first node, `pgsqlms init`
// there, and `pgsqlms join` on the others.

// SyncOff is the value of the parameter sync in Config.Params for which init sets up asynchronous replication.
const SyncOff = "off"

// Asynchronous returns a Config for init with asynchronous replication. Unless it says otherwise, a node is rewound
// even if it has commits that a failover has lost.
func Asynchronous(c Config) Config {
	c.Params = merged(map[string]string{metadata.Repair: metadata.RepairRewind}, c.Params)
	c.Params[metadata.Sync] = SyncOff
	return c
}

// Files below the directory of PostgreSQL's configuration.
const (
	ownSettings     = "/conf.d/lab.conf" // what the administrator had set before init
	changedSettings = "/changed.conf"    // what ConfigurePostgres sets; it is read after the settings of init
)

func (c Config) validateInit() error {
	switch {
	case !c.Init:
		return nil
	case slices.Contains(packagedAgents, c.Agent):
		return fmt.Errorf("a cluster made by init: found the agent %s, expected the file of pgsqlms", c.Agent)
	case c.Systemd != "" || c.NoResources || c.OtherSite || c.StandbyOf != "" || c.SyncNames != "" ||
		c.Constraints != "":
		return errors.New("a cluster made by init has its own resources, constraints and list of standbys, no second " +
			"site, and no systemd")
	case !slices.Equal(c.Ops, ownOps()):
		return errors.New("a cluster made by init has the recommended operations; others need the manual setup")
	}
	return nil
}

// ReplicationUser is the role with which the standbys connect. The user postgres of each node can log in as it.
func (l *Lab) ReplicationUser() string {
	if l.plan.Config.Init {
		return query.ReplicationRole
	}
	return replUser
}

// makeDebiansInstance makes the instance that Debian's package would, with the log that the lab reads. The superuser is
// trusted from the client and from the node itself, but not from another node: the agent has only the rights of its own
// role there.
func (l *Lab) makeDebiansInstance(ctx context.Context) error {
	first := l.Nodes()[0]
	_, err := l.Run(ctx, first.Name, "pg_createcluster", "--locale", "C.UTF-8", "--pgoption", "include_dir=conf.d",
		fmt.Sprint(l.PGVersion()), "main", "--", "--data-checksums", "--no-sync")
	if err != nil {
		return err
	}
	rules := "host all postgres " + clientAddr + "/32 trust\nhost all postgres samehost trust\n"
	if l.plan.Config.Proxy {
		rules += "host all postgres " + proxyAddr + "/32 trust\n"
	}
	if l.plan.Config.ClientNetwork {
		rules += "host all postgres " + inClientNetwork(clientAddr) + "/32 trust\n"
	}
	err = errors.Join(l.appendTo(ctx, first.Name, "/pg_hba.conf", rules), l.writeOwnSettings(first))
	if err != nil {
		return err
	}
	if l.plan.hasVolume(first) {
		if err := l.moveWALToVolume(ctx, first.Name); err != nil {
			return err
		}
	}
	return l.flush(first.Name)
}

func (l *Lab) writeOwnSettings(n Node) error {
	settings := merged(observedBy(n), l.plan.Config.PGConf)
	if l.plan.Config.NoSync {
		settings["fsync"] = "off"
	}
	return l.WriteFile(n.Name, l.PGConf()+ownSettings, []byte(renderSettings(settings)), 0o644, "postgres")
}

// appendTo adds text to one of PostgreSQL's configuration files.
func (l *Lab) appendTo(ctx context.Context, node, file, text string) error {
	_, err := l.Run(ctx, node, "sh", "-ec", `printf %s "$1" >>"$2"`, "sh", text, l.PGConf()+file)
	return err
}

// runInit runs init on the first node. What the Config has beyond its flags is set afterwards, with Pacemaker's tools.
func (l *Lab) runInit(ctx context.Context) error {
	c, first := l.plan.Config, l.Nodes()[0].Name
	err := l.eachNode(func(n Node) error {
		key := []byte("the key of the lab " + c.Name)
		return errors.Join(l.WriteFile(n.Name, "/etc/corosync/authkey", key, 0o400, ""),
			l.registerOtherPostgres(ctx, n.Name))
	})
	if err != nil {
		return err
	}
	commands := [][]string{{commandPath, "init", "--yes"}}
	if !c.HostList {
		commands[0] = append(commands[0], "--virtual-ip", l.VIP())
	}
	for _, name := range slices.Sorted(maps.Keys(c.Params)) {
		switch value := c.Params[name]; {
		case name == metadata.Sync || name == metadata.Repair:
			commands[0] = append(commands[0], "--"+name, value)
		case (name == metadata.Slots || name == metadata.RepairInPlace) && value == "false":
			commands[0] = append(commands[0], "--no-"+strings.ReplaceAll(name, "_", "-"))
		default:
			commands = append(commands, []string{
				"crm_resource", "--resource", Resource, "--set-parameter", name, "--parameter-value", value,
			})
		}
	}
	for name, value := range c.CloneMeta {
		commands = append(commands, []string{
			"crm_resource", "--resource", CloneResource, "--meta", "--set-parameter", name, "--parameter-value", value,
		})
	}
	// join finds no primary during a reload
	commands = append(commands, []string{"crm_resource", "--wait", "--timeout", "120s"})
	for _, argv := range commands {
		if _, err := l.Run(ctx, first, argv...); err != nil {
			return err
		}
	}
	return l.NoteParams(ctx)
}

// NoteParams adds the parameters that init has chosen to the plan, so that WaitReady knows what to expect.
func (l *Lab) NoteParams(ctx context.Context) error {
	text, err := l.Run(ctx, l.Nodes()[0].Name, "cibadmin", "--query", "--xpath", "//primitive[@id='"+Resource+"']")
	if err != nil {
		return err
	}
	var primitive struct {
		Pairs []nvpair `xml:"instance_attributes>nvpair"`
	}
	if err := xml.Unmarshal([]byte(text), &primitive); err != nil {
		return fmt.Errorf("reading the resource that init has made: %w", err)
	}
	l.plan.InitParams = map[string]string{}
	for _, pair := range primitive.Pairs {
		l.plan.InitParams[pair.Name] = pair.Value
	}
	return l.plan.write(l.dir)
}

// runJoins has the other nodes join, one after the other, and waits until the cluster is ready.
func (l *Lab) runJoins(ctx context.Context) error {
	for _, n := range l.Nodes()[1:] {
		if _, err := l.Run(ctx, n.Name, commandPath, "join", "--yes"); err != nil {
			return err
		}
	}
	err := l.eachNode(func(n Node) error { // join has copied the first node's name, too
		include := "include_if_exists = '" + l.PGConf() + changedSettings + "'\n"
		return errors.Join(l.writeOwnSettings(n), l.appendTo(ctx, n.Name, "/postgresql.conf", include))
	})
	if err != nil {
		return err
	}
	if err := l.ConfigurePostgres(ctx, nil); err != nil {
		return err
	}
	if err := Await(ctx, l.plan.Config.ReadyTimeout, 200*time.Millisecond, l.missingSlots); err != nil {
		return err
	}
	return l.WaitReady(ctx)
}

// missingSlots returns an error until each standby of a new cluster streams through its slot. It reconnects for that,
// some seconds after it has joined.
func (l *Lab) missingSlots(ctx context.Context) error {
	if !l.plan.initParameters().Slots || l.plan.Facts.PostgreSQL < 13 {
		return nil
	}
	found, err := l.SQL(ctx, l.Nodes()[0].Name, "select count(*) from pg_replication_slots where active")
	if want := strconv.Itoa(len(l.Nodes()) - 1); err == nil && strings.TrimSpace(found) != want {
		return fmt.Errorf("found %s active replication slots, expected %s", found, want)
	}
	return err
}

// keepsList says that init has left it to the agent which standbys confirm commits.
func (p plan) keepsList() bool { return p.InitParams != nil && p.initParameters().Sync != "" }

// initParameters are those of the resource that init has made, with the agent's defaults.
func (p plan) initParameters() parameters.Parameters {
	return parameters.Read(func(name string) string { return p.InitParams[name] })
}

// missingInList is what keeps such a cluster from failing over: a standby enters the list only some monitors after it
// has connected, and the record keeps the earlier rule for longer still.
func (s *Status) missingInList() []string {
	record, err := election.ParseRecord(s.record)
	if err != nil || len(record.Sync) != 1 {
		return []string{fmt.Sprintf("a record with one rule for commits, found %q", s.record)}
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if n := s.Nodes[name]; n.Streaming && (n.SyncState == "async" || !slices.Contains(record.Sync[0].Of, name)) {
			out = append(out, fmt.Sprintf("%s: a place in the synchronous list; it is %s, and the rule is %s", name,
				n.SyncState, record.Sync[0]))
		}
	}
	return out
}

// nvpair is a name and a value in the CIB.
type nvpair struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

// parseRecord finds the text of the cluster's record in the CIB; empty if it has none.
func parseRecord(cib string) (string, error) {
	var c struct {
		Pairs []nvpair `xml:"configuration>crm_config>cluster_property_set>nvpair"`
	}
	err := xml.NewDecoder(strings.NewReader(cib)).Decode(&c)
	for _, pair := range c.Pairs {
		if pair.Name == "pgsqlms-"+Resource {
			return pair.Value, err
		}
	}
	return "", err
}
