package metadata

import (
	"fmt"
	"strings"
	"time"
)

// What the agent is, in a few words and in whole sentences.
const (
	shortDescription = "PostgreSQL streaming replication as a promotable clone"
	longDescription  = `To begin, run "pgsqlms init" on the first node and "pgsqlms join" on the others: they ` +
		`set up replication, fencing and this resource. "pgsqlms status" shows what is wrong and what to do, ` +
		`"pgsqlms check" finds mistakes in the configuration, and "pgsqlms switchover" changes the primary. ` +
		`Do not start, stop or promote PostgreSQL with systemctl or pg_ctl. The manual is in /usr/share/doc/pgsqlms.

The agent manages one PostgreSQL instance per node, joined by streaming replication, as a promotable ` +
		`clone: the promoted instance is the primary, the others are its standbys. ` +
		`When the primary is lost, the standby that has received most of its WAL is promoted.

A manual setup needs working fencing, notify=true on the clone, the parameters bindir and pgdata unless their ` +
		`defaults fit, and on each node a primary_conninfo whose application_name is the node's name, with ` +
		`recovery_target_timeline = latest.`
)

// XML renders the meta-data. version is the version of the agent's own software.
func XML(version string) string {
	return resourceAgent{Name, shortDescription, longDescription, parameters, actions}.xml(version)
}

// resourceAgent is what the meta-data say of an agent.
type resourceAgent struct {
	name, short, long string
	parameters        []Parameter
	actions           []Action
}

// xml renders the meta-data.
//
// The order of the elements, and what is left out, is the part on which ra-api-1.dtd, the schema of resource-agents,
// the one of OCF 1.1 and those of pcs agree.
func (r resourceAgent) xml(version string) string {
	var b strings.Builder
	b.WriteString("<?xml version=\"1.0\"?>\n") // an encoding here, and crmsh takes it for no XML at all
	b.WriteString("<!DOCTYPE resource-agent SYSTEM \"ra-api-1.dtd\">\n")
	fmt.Fprintf(&b, "<resource-agent name=\"%s\" version=\"%s\">\n", escape(r.name), escape(version))
	fmt.Fprintf(&b, "<version>%s</version>\n", ocfVersion)
	writeDescriptions(&b, r.long, r.short)
	b.WriteString("<parameters>\n")
	for _, p := range r.parameters {
		writeParameter(&b, p)
	}
	b.WriteString("</parameters>\n<actions>\n")
	for _, a := range r.actions {
		writeAction(&b, a)
	}
	b.WriteString("</actions>\n</resource-agent>\n")
	return b.String()
}

// WithOlderRoles gives meta-data the names that roles have up to Pacemaker 2.0. It knows no others, and pcs and crmsh
// take those of operations from here.
//
// These names are Master and Slave. The meta-data otherwise has Promoted and Unpromoted, the only names that the schema
// of resource-agents accepts.
func WithOlderRoles(xml string) string {
	return strings.NewReplacer(`role="Promoted"`, `role="Master"`, `role="Unpromoted"`, `role="Slave"`).Replace(xml)
}

func writeDescriptions(b *strings.Builder, long, short string) {
	fmt.Fprintf(b, "<longdesc lang=\"en\">\n%s\n</longdesc>\n", escape(long))
	fmt.Fprintf(b, "<shortdesc lang=\"en\">%s</shortdesc>\n", escape(short))
}

func writeParameter(b *strings.Builder, p Parameter) {
	fmt.Fprintf(b, "<parameter name=\"%s\" unique=\"%s\" required=\"%s\">\n", escape(p.Name), bit(p.Unique),
		bit(p.Required))
	writeDescriptions(b, plain(p.description()), p.Short)
	fmt.Fprintf(b, "<content type=\"%s\"", p.Type)
	if p.Default != "" {
		fmt.Fprintf(b, " default=\"%s\"", escape(p.Default))
	}
	b.WriteString("/>\n</parameter>\n")
}

func writeAction(b *strings.Builder, a Action) {
	fmt.Fprintf(b, "<action name=\"%s\" timeout=\"%s\"", escape(a.Name), seconds(a.Timeout))
	if a.Interval > 0 {
		fmt.Fprintf(b, " interval=\"%s\"", seconds(a.Interval))
	}
	if a.Role != RoleAny {
		fmt.Fprintf(b, " role=\"%s\"", a.Role)
	}
	b.WriteString("/>\n")
}

// seconds prints a duration the way the cluster's tools like it best: whole seconds with their unit.
func seconds(d time.Duration) string { return fmt.Sprintf("%ds", int(d/time.Second)) }

func bit(v bool) string {
	if v {
		return "1"
	}
	return "0"
}

var escaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;")

func escape(s string) string { return escaper.Replace(s) }
