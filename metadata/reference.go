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
		"`pgsqld`. The agents also exchange private node attributes, which are internal and not in the CIB.\n\n")
	for _, a := range attributes {
		if a.Kind != private {
			writeEntry(&b, code(a.Name)+" ("+a.Kind+")", a.Meaning+".")
		}
	}
	return document("Parameters and actions of ocf:heartbeat:pgsqlms", "This page describes the resource agent. "+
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
	messagesHead = "Look a message up by where you have seen it.\n\n" +
		"| Seen in | Section |\n|---|---|\n" +
		"| an alert, a metric, or the JSON of `status` and `explain` | Problem codes |\n" +
		"| `pgsqlms check` | Checks |\n" +
		"| a failed action in `pcs status` | Exit reasons, Exit codes |\n" +
		"| Pacemaker's log | Warnings |"
	codesHead = "\n## Problem codes\n\nThese are the values of `code` in the metrics and in JSON, for problems, " +
		"notices and unknowns. Run `pgsqlms status` first: it separates causes from their results, and prints " +
		"commands with your cluster's names. Run `rejoin` and `join` on the affected node.\n\n"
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
	"- A start checks everything, and refuses before PostgreSQL runs. If a parameter that the start does not need is " +
	"wrong, such as `maxlag`, the start only warns. `validate-all` refuses such a value, too.\n" +
	"- A monitor only warns of a wrong parameter. A running instance keeps running, and a healthy primary stays the " +
	"primary.\n" +
	"- A stop checks only what it needs, and succeeds whatever the parameters say. It fails if it cannot prove that " +
	"nothing runs.\n" +
	"- [Exit code](reference-messages.md#exit-codes) 6 stops the whole clone, so the agent uses it only for a " +
	"mistake that affects all nodes. The codes 2, 4 and 5 keep the instance away from one node.\n" +
	"- If a check runs out of time, or its process is killed, the exit code is 1. With Pacemaker's defaults, code 1 " +
	"bans a node only after a failed start, and fences the node only after a failed stop.\n"

// These begin the lists of parameters and actions, in the reference and in the manual page.
const (
	parametersHead = "No parameter is required. Changing a parameter that is marked as unique restarts PostgreSQL. " +
		"If you change any other, Pacemaker calls `reload`, and the new value applies from the next action on. " +
		"The defaults are the agent's: `pgsqlms init` sets other values for some parameters, such as `sync`."
	actionsHead = "The timings are suggestions, and the least that should be set."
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
		"the agent logs it as well. Each entry has the reason's name, its [exit code](#exit-codes) and its text, in " +
		"which an ellipsis stands for what was found. A primary exits with 191 instead of 190. For a parameter's " +
		"wrong value, only `validate-all` exits with 6; a start or a monitor logs a warning.\n\n")
	for _, r := range reasons {
		writeEntry(b, fmt.Sprintf("`%s` (%d)", r.Name, r.Code), verb.ReplaceAllString(r.Text, "…"), toDo+r.Help)
	}
}

func writeWarningsSection(b *strings.Builder) {
	b.WriteString("\n## Warnings\n\nA line of the log with `WARNING` means that the action went on. Each entry " +
		"gives the beginnings of such lines, their meaning, and what to do. Some lasting problems are logged only " +
		"once. The agent also logs a node's new status as a warning, which `pgsqlms status` explains.\n\n" +
		"pacemaker-attrd and pacemaker-based are processes of Pacemaker. If an entry names one, read Pacemaker's log " +
		"on the node that has logged the warning.\n")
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
		"unless a location constraint outweighs the score.\n\n")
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
		"with its own. Fields are only ever added. Each line has a field's name, type and meaning. `[]` marks a list, "+
		"and `?` a value that may be `null` or absent. Other pages list the [flags and exit "+
		"codes](reference-commands.md), and the [values of `code`](reference-messages.md#problem-codes).", b.String())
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
		for _, word := range strings.Fields(strings.ReplaceAll(f.Meaning, "`", "")) {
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
