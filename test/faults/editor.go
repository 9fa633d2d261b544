package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/test/lab"
)

// editor is the administrator of a run with troubles, who changes settings and rules on the primary alone. Between
// watch and finish, only the watching uses its fields.
type editor struct {
	Edits
	play *Play
	plan Plan
	owed values // the last round
	late []lateEdit

	reached []string // the nodes that were there for the last round
	primary string   // the last one that has opened
	logs    map[string]*logTail
	due     map[string]bool // nodes that have opened and were not read since; true after a change of primary
	stop    func()
}

// readBound ends a command for a node that hangs.
const readBound = 5 * time.Second

// round changes the items while no fault lasts, and waits until each node that is not absent has followed.
func (d *editor) round(ctx context.Context, round int) error {
	edits := d.plan.drawEdits(round, d.owed)
	err := lab.Await(ctx, followBound, time.Second, func(ctx context.Context) error {
		primary, err := d.play.Lab.Primary(ctx)
		if err != nil {
			return err
		}
		return d.apply(ctx, primary, edits)
	})
	if err != nil {
		return fmt.Errorf("changing the primary's configuration: %w", err)
	}
	for _, e := range edits {
		d.owed[e.item] = e.value
	}
	d.reached = d.play.nodes()
	return d.await(ctx, [...]string{"before the troubles", "amid the troubles", "at the end"}[round])
}

func (d *editor) path(i item) string {
	if i.file == autoConf {
		return d.play.Lab.PGData() + "/" + i.file
	}
	return d.play.Lab.PGConf() + "/" + i.file
}

// apply makes edits and reloads. It may be repeated.
func (d *editor) apply(ctx context.Context, node string, edits []edit) error {
	var script, statements, told []string
	for _, e := range edits {
		told = append(told, fmt.Sprintf("%s %q", e.item, e.value))
		switch name, _ := e.setting(); {
		case e.file == autoConf && e.value == "":
			statements = append(statements, "alter system reset "+name)
		case e.file == autoConf:
			statements = append(statements, "alter system set "+name+" = "+e.value)
		default:
			script = append(script, fmt.Sprintf(`if grep -qs '^%[1]s ' %[2]s; then sed -i '\|^%[1]s |d' %[2]s; fi`,
				e.prefix, d.path(e.item)))
			if e.value != "" {
				script = append(script, fmt.Sprintf("echo '%s %s' >>%s", e.prefix, e.value, d.path(e.item)))
			}
		}
	}
	// asPostgres would also flush what a power loss is to drop.
	text := strings.Join(script, "\n")
	result, err := d.play.Lab.Exec(ctx, node, lab.ExecOptions{User: "postgres"}, "sh", "-ec", text)
	if err != nil || result.Code != 0 {
		return errors.Join(fmt.Errorf("editing on %s: exit code %d: %s", node, result.Code, result.Stderr), err)
	}
	for _, sql := range append(statements, "select pg_reload_conf()") {
		if _, err := d.play.Lab.SQL(ctx, node, sql); err != nil {
			return err
		}
	}
	d.Made += len(edits)
	d.play.note("changed on %s: %s", node, strings.Join(told, "; "))
	return nil
}

// read returns a node's rules as its files have them, and the settings that are in force. A standby that answers no
// query before the long transaction ends has its settings read from the files, too.
func (d *editor) read(ctx context.Context, node string) (found values, isPrimary bool, err error) {
	const cannotConnectNow = "57P03"
	ctx, cancel := context.WithTimeout(ctx, readBound)
	defer cancel()
	all := slices.Clone(items)
	for _, l := range d.late {
		all = append(all, l.item)
	}
	found = values{}
	sql, asked := "select pg_is_in_recovery()", []item{}
	for _, i := range all {
		text, err := d.play.Lab.ReadFile(node, d.path(i))
		if err != nil && (i.file != addedConf || !errors.Is(err, fs.ErrNotExist)) {
			return nil, false, err
		}
		found[i] = i.valueIn(string(text))
		if name, ok := i.setting(); ok {
			asked = append(asked, i)
			sql += fmt.Sprintf(", nullif(current_setting('%[1]s', true), "+
				"(select boot_val from pg_settings where name = '%[1]s'))", name)
		}
	}
	row, err := d.play.Lab.SQL(ctx, node, sql)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == cannotConnectNow {
		return found, false, nil
	}
	columns := strings.Split(row, "|")
	if err != nil || len(columns) != 1+len(asked) {
		return nil, false, errors.Join(fmt.Errorf("the settings of %s are %q", node, row), err)
	}
	for n, i := range asked {
		found[i] = columns[1+n]
	}
	return found, columns[0] == "f", nil
}

// readAll reads each node that is not absent.
func (d *editor) readAll(ctx context.Context, when string) (readings []Reading) {
	owed, found := maps.Clone(d.owed), map[string]values{}
	for _, node := range d.play.nodes() {
		r := Reading{Node: node, When: when, owed: owed}
		r.found, _, r.err = d.read(ctx, node)
		readings, found[node] = append(readings, r), r.found
	}
	for _, l := range d.late {
		if l.isOwed(found) {
			owed[l.item] = l.value
		}
	}
	return readings
}

// await keeps the first readings that are right, or the last ones.
func (d *editor) await(ctx context.Context, when string) error {
	for began := time.Now(); ; {
		waited := time.Since(began)
		readings := d.readAll(ctx, fmt.Sprintf("%s, after %.0f s", when, waited.Seconds()))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if waited > followBound || !slices.ContainsFunc(readings, func(r Reading) bool { return r.wrong() != "" }) {
			d.Readings, d.Slowest = append(d.Readings, readings...), max(d.Slowest, waited)
			return nil
		}
		if err := lab.Pause(ctx, time.Second); err != nil {
			return err
		}
	}
}

// watch reads each primary as soon as it has opened. It gets no time to catch up: every round is older than the faults.
func (d *editor) watch(ctx context.Context) {
	p := d.play
	d.primary, d.logs, d.due = p.Primary, map[string]*logTail{}, map[string]bool{}
	for _, n := range p.Lab.Nodes() {
		file := p.Lab.LogFile(n.Name, logPostgres)
		d.logs[n.Name] = &logTail{file: file, read: p.marks[file]}
	}
	d.stop = p.meanwhile(ctx, func(ctx context.Context) {
		for lab.Pause(ctx, 250*time.Millisecond) == nil {
			d.readOpened(ctx)
		}
	})
}

func (d *editor) readOpened(ctx context.Context) {
	for node, log := range d.logs {
		if bytes.Contains(log.newLines(), []byte(opened)) {
			d.noteOpened(node)
		}
	}
	for node, isNew := range d.due {
		found, isPrimary, err := d.read(ctx, node)
		if err != nil || !isPrimary { // it is lost again, or takes no connection for now
			continue
		}
		delete(d.due, node)
		r := Reading{Node: node, When: "as the primary", owed: maps.Clone(d.owed), found: found}
		d.Readings = append(d.Readings, r)
		d.play.note("the configuration of the primary %s is read", node)
		if isNew {
			d.Checked++
			d.editLate(ctx, node)
		}
	}
}

func (d *editor) noteOpened(node string) {
	isNew := node != d.primary
	if isNew {
		d.NewPrimaries++
	}
	d.primary, d.due[node] = node, isNew || d.due[node]
	for i := range d.late {
		d.late[i].certain = false
	}
}

// editLate changes a new primary, usually while its predecessor is down.
func (d *editor) editLate(ctx context.Context, node string) {
	ctx, cancel := context.WithTimeout(ctx, readBound)
	defer cancel()
	name := fmt.Sprintf("late_%d", d.Checked)
	edits := []edit{{settingIn(addedConf, "dba."+name), "1"}}
	if !d.plan.isTemplated(hbaConf) {
		edits = append(edits, edit{ruleFor(name), "scram-sha-256"})
	}
	err := d.apply(ctx, node, edits)
	if err != nil {
		d.play.note("a change on %s is in doubt: %v", node, err)
	}
	for _, e := range edits {
		d.late = append(d.late, lateEdit{edit: e, author: node, certain: err == nil})
	}
}

// finish is called when all nodes stream again. Only a node that was absent, and the late edits, get time.
func (d *editor) finish(ctx context.Context) error {
	if !d.Expected {
		return nil
	}
	d.stop()
	d.readOpened(ctx)
	for _, r := range d.readAll(ctx, "when all nodes streamed again") {
		if r.owed = maps.Clone(d.owed); r.err == nil && slices.Contains(d.reached, r.Node) {
			d.Readings = append(d.Readings, r)
		}
	}
	if err := d.await(ctx, "after the faults"); err != nil {
		return err
	}
	err := d.round(ctx, afterFaults)
	d.Ended = err == nil
	return err
}
