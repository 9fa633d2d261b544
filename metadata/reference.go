package metadata

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Facts are what the reference has from other packages. What is empty has no section.
type Facts struct {
	Reasons  []Reason
	Scores   []Score
	Commands []Command
	Exits    []CommandExit
	Metrics  []Metric
	Codes    []Problem // of status, explain and the metrics
	Checks   []Problem // of pgsqlms check
}

// Problem explains a name under which the commands report something.
type Problem struct{ Name, Meaning, Remedy string }

// Reference renders the page docs/reference.md.
func Reference(f Facts) string {
	var b strings.Builder
	writeParametersSection(&b)
	writeActionsSection(&b)
	b.WriteString(whatIsChecked)
	writeScoresSection(&b, f.Scores)
	b.WriteString("\n## What is kept in the cluster\n\nRESOURCE stands for the name of the resource, such as " +
		"`pgsqld`. The list omits the private node attributes, which the agents use only among themselves, and which " +
		"are not in the CIB.\n\n")
	for _, a := range attributes {
		if a.Kind != private {
			writeEntry(&b, code(a.Name)+" ("+a.Kind+")", a.Meaning+".")
		}
	}
	return document("Parameters and actions of ocf:heartbeat:pgsqlms", "This page describes the resource agent, the "+
		"part of pgsqlms that Pacemaker calls. [The glossary](pacemaker.md#glossary) explains Pacemaker's terms. "+
		"Other pages list the [commands and metrics](reference-commands.md), the [JSON fields](reference-json.md), "+
		"and the [problem codes, exit reasons and warnings](reference-messages.md).", b.String())
}

// MessageReference renders the page docs/reference-messages.md.
func MessageReference(f Facts) string {
	var b strings.Builder
	writeProblemsSection(&b, codesHead, f.Codes)
	writeProblemsSection(&b, checksHead, f.Checks)
	writeReasonsSection(&b, f.Reasons)
	writeWarningsSection(&b)
	writeExitCodesSection(&b)
	return document("Messages", messagesHead, b.String())
}

// CommandReference renders the page docs/reference-commands.md.
func CommandReference(f Facts) string {
	var b strings.Builder
	b.WriteString("\n## Exit codes\n\n")
	for _, e := range f.Exits {
		writeEntry(&b, code(strconv.Itoa(e.Code)), e.Meaning+".")
	}
	b.WriteString("\n" + NagiosExits + "\n")
	writeCommandSections(&b, f.Commands)
	writeMetricsSection(&b, f.Metrics)
	return document("Commands and metrics", "Run the commands as root, on a node of the cluster. `pgsqlms COMMAND "+
		"--help` prints the same texts as this page. Other pages explain [how to read the output](commands.md), and "+
		"list the [JSON fields](reference-json.md).", b.String())
}

// InternalReference renders the page docs/dev/agent-internals.md.
func InternalReference() string {
	var b strings.Builder
	b.WriteString("\n## Private attributes\n\nPrivate node attributes are in memory only. Read one with " +
		"`attrd_updater -QA -n NAME`. RESOURCE stands for the name of the resource.\n\n")
	for _, a := range attributes {
		if a.Kind == private {
			writeEntry(&b, code(a.Name), a.Meaning+".")
		}
	}
	b.WriteString("\n## Exit codes of each action\n")
	for i, o := range outcomes {
		if i == 0 || outcomes[i-1].Action != o.Action {
			fmt.Fprintf(&b, "\n### %s\n\n", o.Action)
		}
		writeEntry(&b, code(strconv.Itoa(o.Code)), o.Meaning+".")
	}
	return document("The agent's private attributes and exit codes", "The manual has the [attributes in the "+
		"CIB](../reference.md#what-is-kept-in-the-cluster), and [Pacemaker's reaction to each exit "+
		"code](../reference-messages.md#exit-codes).", b.String())
}

const (
	messagesHead = "To look a message up, choose the section by where you saw the message. [The " +
		"glossary](pacemaker.md#glossary) explains Pacemaker's terms.\n\n" +
		"| Seen in | Section |\n|---|---|\n" +
		"| an alert, a metric, or the JSON of `status` and `explain` | Problem codes |\n" +
		"| `pgsqlms check` | Checks |\n" +
		"| a failed action in `pcs status` | Exit reasons, Exit codes |\n" +
		"| Pacemaker's log | Warnings |"
	codesHead = "\n## Problem codes\n\n`pgsqlms status` reports problems, notices, and facts that it could not " +
		"determine. Each has one of these codes, which the metrics and JSON show as `code`. Run `pgsqlms status` " +
		"first: it separates causes from their consequences, and prints the commands with the names of your nodes " +
		"and resources filled in. If an entry advises `pgsqlms rejoin` or `pgsqlms join`, run that command on the " +
		"affected node.\n\n"
	checksHead = "\n## Checks\n\n`pgsqlms check` lists each finding under one of these names; in JSON, the name is " +
		"in the field `check`. The finding itself has the exact cause and remedy. The level `unknown` means that the " +
		"check could not be made.\n\n"
	toDo = "**To do:** "
)

func writeProblemsSection(b *strings.Builder, head string, problems []Problem) {
	if len(problems) == 0 {
		return
	}
	b.WriteString(head)
	for _, p := range problems {
		writeEntry(b, code(p.Name), p.Meaning+".", toDo+p.Remedy+".")
	}
}

const whatIsChecked = "\n## What is checked, and when\n\n" +
	"- The action `start` checks the parameters and the configuration first, and does not start PostgreSQL if it " +
	"finds a mistake. But if the mistake is in a parameter that a start does not need, such as `maxlag`, `start` " +
	"only warns. `validate-all` fails on every wrong value.\n" +
	"- A monitor only warns of a wrong parameter. A running instance keeps running, and a healthy primary stays the " +
	"primary.\n" +
	"- The action `stop` does not fail because of a wrong parameter. It fails if it cannot prove that the instance's " +
	"processes have ended.\n" +
	"- [Exit code](reference-messages.md#exit-codes) 6 makes Pacemaker stop PostgreSQL on all nodes, so the agent " +
	"uses that code only for a mistake that affects all nodes. After the codes 2, 4 and 5, Pacemaker keeps " +
	"PostgreSQL stopped only on the node where the action has failed.\n" +
	"- If a check runs out of time, or its process is killed, the exit code is 1. By default, Pacemaker then " +
	"recovers the instance. But after a failed start it keeps PostgreSQL off that node, and after a failed stop it " +
	"fences the node.\n"

// These begin the lists of parameters and actions, in the reference and in the manual page.
const (
	parametersHead = "No parameter is required. If you change a parameter whose type is marked as unique, Pacemaker " +
		"restarts PostgreSQL. If you change any other parameter, Pacemaker only calls the action `reload`, and the " +
		"agent uses the new value from its next action on. A default applies if the parameter is not set."
	actionsHead = "Pacemaker controls PostgreSQL by calling these actions of the agent. The timeouts and intervals " +
		"are the recommended ones; do not set lower values."
)

func writeParametersSection(b *strings.Builder) {
	b.WriteString("\n## Parameters\n\n" + parametersHead + "\n\n")
	for _, p := range parameters {
		writeEntry(b, "["+code(p.Name)+"](#"+p.Name+")", p.Short)
	}
	for _, p := range parameters {
		fmt.Fprintf(b, "\n### %s\n\nType: %s. Default: %s.\n\n%s\n", p.Name, p.kind(), shownDefault(p), p.Long)
		if len(p.Cases) > 0 {
			b.WriteString("\nValues:\n\n")
		}
		for _, c := range p.Cases {
			writeEntry(b, c.label(), c.Effect)
		}
		if len(p.Limits) > 0 {
			b.WriteString("\nLimits:\n\n- " + strings.Join(p.Limits, "\n- ") + "\n")
		}
	}
}

func (p Parameter) kind() string {
	if p.Unique {
		return "unique " + string(p.Type)
	}
	return string(p.Type)
}

func shownDefault(p Parameter) string {
	switch {
	case p.DefaultFrom != "":
		return p.DefaultFrom
	case p.Default != "":
		return code(p.Default)
	default:
		return "empty"
	}
}

func writeActionsSection(b *strings.Builder) {
	b.WriteString("\n## Actions\n\n" + actionsHead + "\n\n")
	for _, a := range actions {
		writeEntry(b, a.label(), a.Short)
	}
}

// label returns the action's name, role and timing.
func (a Action) label() string {
	label := code(a.Name)
	if a.Role != RoleAny {
		label += ", role " + string(a.Role)
	}
	label += " (timeout " + seconds(a.Timeout)
	if a.Interval > 0 {
		label += ", interval " + seconds(a.Interval)
	}
	return label + ")"
}

// Operation is what an administrator writes for the action; empty for those that are never configured as operations.
func (a Action) Operation() string {
	switch a.Name {
	case Reload, MetaData, ValidateAll, Methods:
		return ""
	}
	op := "op " + a.Name
	if a.Role != RoleAny {
		op += " role=" + string(a.Role)
	}
	if a.Interval > 0 {
		op += " interval=" + seconds(a.Interval)
	}
	return op + " timeout=" + seconds(a.Timeout)
}

func writeExitCodesSection(b *strings.Builder) {
	b.WriteString("\n## Exit codes\n\nThe agent's actions exit with these codes. The commands have [their " +
		"own](reference-commands.md#exit-codes).\n\n")
	for _, c := range exitCodes {
		writeEntry(b, fmt.Sprintf("`%d` (`OCF_%s`)", c.Code, c.Name), sentence(c.Meaning), "Pacemaker "+c.Cluster+".")
	}
}

func writeReasonsSection(b *strings.Builder, reasons []Reason) {
	if len(reasons) == 0 {
		return
	}
	b.WriteString("\n## Exit reasons\n\nPacemaker shows the reason of a failed action in `crm_mon` and `pcs status`; " +
		"the agent logs it as well. Each entry has the reason's name, its [exit code](#exit-codes) in parentheses, " +
		"and its text. An ellipsis stands for a part that varies, such as a path or a value. Where an entry says " +
		"190, the code is 191 on the primary. Where an entry says 6 for a parameter's wrong value, only the action " +
		"`validate-all` fails; a start or a monitor just logs a warning. In the commands, the agent fills in " +
		"RESOURCE and NODE.\n\n")
	for _, r := range reasons {
		writeEntry(b, fmt.Sprintf("`%s` (%d)", r.Name, r.Code), verb.ReplaceAllString(r.Text, "…"), toDo+r.Help)
	}
}

func writeWarningsSection(b *strings.Builder) {
	b.WriteString("\n## Warnings\n\nThe agent logs a line with `WARNING` if it meets a problem, but can continue its " +
		"action. Each entry shows how such a line begins, what it means, and what to do. Some lasting problems are " +
		"logged only once. The agent also logs a warning when it reports a new problem of a node to the cluster; " +
		"`pgsqlms status` explains those problems.\n\nTwo processes of Pacemaker are often named: pacemaker-attrd " +
		"keeps the node attributes, such as scores and votes, and pacemaker-based keeps the CIB. To check one of " +
		"them, read its lines in Pacemaker's log, on the node that has logged the warning.\n")
	for _, w := range warnings {
		fmt.Fprintf(b, "\n- `%s`\n\n  %s.\n", strings.Join(w.Texts, "`,\n  `"), w.Help)
	}
}

func writeScoresSection(b *strings.Builder, scores []Score) {
	if len(scores) == 0 {
		return
	}
	b.WriteString("\n## Promotion scores\n\n`crm_mon -1 -A` shows the scores as `master-RESOURCE`. Pacemaker " +
		"promotes the node with the highest score. It never promotes a node whose score is negative or missing, " +
		"unless a location constraint (a rule that prefers a node) adds enough to the score. `-INFINITY` is " +
		"Pacemaker's lowest score, which no constraint can outweigh.\n\n")
	for _, s := range scores {
		writeEntry(b, code(strconv.Itoa(s.Value)), "The node "+s.Meaning+".")
	}
	writeEntry(b, "No score", "The node runs no instance, or the primary's monitor has not checked it yet.")
}

// writeCommandSections writes the flags that all commands have, and then a section for each command.
func writeCommandSections(b *strings.Builder, commands []Command) {
	b.WriteString("\n## Flags\n\nEach command's section lists its own flags. All commands also take these:\n\n")
	var common []Flag
	for _, f := range flagsOf(commands) {
		if len(f.of) == len(commands) {
			common = append(common, f.Flag)
		}
	}
	writeFlags(b, common)
	for _, c := range commands {
		fmt.Fprintf(b, "\n## pgsqlms %s\n\n%s\n", c.Name, sentence(c.Purpose))
		writeBlock(b, "text", "pgsqlms "+c.Name+" [flags]"+c.Args+"\n")
		if c.Effect != "" {
			b.WriteString("\n" + flagsAsCode(c.Effect) + "\n")
		}
		own := slices.DeleteFunc(slices.Clone(c.Flags), func(f Flag) bool { return slices.Contains(common, f) })
		if len(own) > 0 {
			b.WriteString("\nFlags:\n\n")
			writeFlags(b, own)
		}
		b.WriteString("\nExample:\n")
		writeBlock(b, "sh", c.Example)
	}
}

func writeFlags(b *strings.Builder, flags []Flag) {
	for _, f := range flags {
		writeEntry(b, code(strings.TrimSpace("--"+f.Name+" "+strings.ToUpper(f.Value))), flagsAsCode(f.Text)+".")
	}
}

// flagsAsCode marks the flags that a text of --help names, whose hyphens a renderer might join to a dash.
func flagsAsCode(text string) string {
	return regexp.MustCompile(`--[a-z=-]+`).ReplaceAllStringFunc(text, code)
}

// commandFlag is a flag with the names of the commands that know it.
type commandFlag struct {
	Flag
	of []string
}

// flagsOf has each flag that differs once.
func flagsOf(commands []Command) (all []commandFlag) {
	for _, c := range commands {
		for _, f := range c.Flags {
			n := slices.IndexFunc(all, func(r commandFlag) bool { return r.Flag == f })
			if n < 0 {
				n, all = len(all), append(all, commandFlag{Flag: f})
			}
			all[n].of = append(all[n].of, c.Name)
		}
	}
	return all
}

// JSONReference renders the page docs/reference-json.md.
func JSONReference(objects []Object) string {
	var b strings.Builder
	for _, o := range objects {
		fmt.Fprintf(&b, "\n## JSON of %s\n", o.Name)
		writeBlock(&b, "text", fieldLines(o.Fields))
	}
	return document("JSON fields", "The commands print these fields with `--output json`, and `pgsqlms http` answers "+
		"with fields of its own. New versions may add fields. They remove or rename one only with an upgrade step "+
		"in [the changelog](../CHANGELOG.md). Each line has a "+
		"field's name, type and meaning. `[]` marks a list, and `?` a value that may be `null` or absent. The types "+
		"[`remark`](#json-of-a-remark) and [`finding`](#json-of-a-finding) are objects, which the last two sections "+
		"describe.\n\nIn the field `outcome`, `nothing` means that there was nothing to do, `refused` that a check "+
		"has failed, and `declined` that the plan was not confirmed. A switchover has three outcomes of its own in "+
		"which a node is promoted: `not followed` if a resource such as the virtual IP did not start on the target, "+
		"or commits still wait for a standby, "+
		"`elsewhere` if a third node has become the primary, and `returned` if the target was the primary only "+
		"briefly.\n\nOther pages list the [flags and exit codes](reference-commands.md), and the [values of "+
		"`code`](reference-messages.md#problem-codes).", b.String())
}

// fieldLines has a line for each field, in columns: what it is called, its type, and what it means.
func fieldLines(fields []Field) string {
	path, kind := 0, 0
	for _, f := range fields {
		path, kind = max(path, len(f.Path)), max(kind, len(f.Type))
	}
	var b strings.Builder
	for _, f := range fields {
		line := fmt.Sprintf("%-*s  %-*s ", path, f.Path, kind, f.Type)
		for word := range strings.FieldsSeq(strings.ReplaceAll(f.Meaning, "`", "")) {
			if len(line)+1+len(word) > pageWidth {
				b.WriteString(line + "\n")
				line = strings.Repeat(" ", path+kind+3)
			}
			line += " " + word
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}

// verb matches a formatting verb of package fmt.
var verb = regexp.MustCompile(`%[-+# 0]*[0-9.]*[a-zA-Z]`)
