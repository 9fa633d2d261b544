// Package route leads a standby to other hosts than those of the administrator's primary_conninfo; see conninfo.Route.
// It keeps one line at the end of postgresql.auto.conf, and changes no other. That line is told by its value, since
// ALTER SYSTEM drops comments.
//
// The route is a suffix of primary_conninfo. libpq takes a keyword's last value, so the WAL receiver follows the route.
// The agent and the commands cut the suffix off, and still reach the primary. A primary_conninfo with a password gets
// no route, because PostgreSQL logs each value that a reload changes.
package route

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
)

const setting = "primary_conninfo"

// file is postgresql.auto.conf, taken apart.
type file struct {
	others string   // all lines but the route's
	own    *string  // the administrator's primary_conninfo among them
	route  pg.Route // zero if there is none, or a later line overrides it
}

func split(text string) (f file) {
	for line := range strings.Lines(text) {
		if name, value := conftext.Split(line); name == setting {
			if f.route = conninfo.RouteOf(value); f.route != (pg.Route{}) {
				continue
			}
			f.own = &value
		}
		f.others += line
	}
	return f
}

// Read returns the route in the instance's configuration.
func Read(i *pg.Instance) (pg.Route, error) {
	text, err := settings.ReadAutoConf(i.Config())
	return split(text).route, err
}

// write puts a route into the configuration, or removes it if it is zero. It takes up changes of the administrator's
// primary_conninfo, and of the addresses. written lacks ByAddress if there are none to add. changed means that a
// running server has to reload the file.
func write(ctx context.Context, i *pg.Instance, r pg.Route) (written pg.Route, changed bool, err error) {
	before, err := settings.ReadAutoConf(i.Config())
	if err != nil {
		return r, false, err
	}
	f := split(before)
	after, value := f.others, ""
	if r != (pg.Route{}) {
		if value, err = f.following(ctx, i, r); err != nil {
			return r, false, err
		}
	}
	if written = conninfo.RouteOf(value); written != (pg.Route{}) {
		after = conftext.WithLineEnd(after) + conftext.Setting{Name: setting, Value: value}.Line() + "\n"
	}
	if after == before {
		return written, false, nil
	}
	return written, true, settings.ReplaceAutoConf(ctx, i.Config(), before, after)
}

// Set puts a route into the configuration, and has a running server follow it before it returns.
func Set(ctx context.Context, i *pg.Instance, r pg.Route) error {
	r, changed, err := write(ctx, i, r)
	if err != nil {
		return err
	}
	return putInEffect(ctx, i, r, changed)
}

// Renew has a running server take up a change of the administrator's primary_conninfo, of which a route holds a copy.
func Renew(ctx context.Context, i *pg.Instance) error {
	r, err := Read(i)
	if err == nil {
		r, _, err = write(ctx, i, r)
	}
	if err != nil {
		return err
	}
	return putInEffect(ctx, i, r, true)
}

func putInEffect(ctx context.Context, i *pg.Instance, r pg.Route, changed bool) error {
	if found, err := i.Processes(); err != nil || found.Postmaster == 0 {
		return err
	}
	if !changed && isInEffect(ctx, i, r) {
		return nil
	}
	if err := i.Reload(ctx); err != nil {
		return err
	}
	// The postmaster passes the signal on before it takes another connection. One that it refuses shows that, too.
	if now, known := inEffect(ctx, i); known && now != r {
		return errors.New("PostgreSQL has not taken the changed primary_conninfo: its log says why")
	}
	return nil
}

func isInEffect(ctx context.Context, i *pg.Instance, r pg.Route) bool {
	now, known := inEffect(ctx, i)
	return known && now == r
}

func inEffect(ctx context.Context, i *pg.Instance) (r pg.Route, known bool) {
	conn, err := i.Connect(ctx)
	if err != nil {
		return r, false
	}
	defer conn.Close()
	status, err := conn.Status(ctx)
	return status.Route, err == nil
}

// Ask returns how a route's upstream would respond to this standby, whose WAL ends at end. It changes nothing.
func Ask(ctx context.Context, i *pg.Instance, r pg.Route, end wal.Position) (remote.Source, error) {
	text, err := settings.ReadAutoConf(i.Config())
	if err != nil {
		return remote.Source{}, err
	}
	value, err := split(text).following(ctx, i, r)
	if err != nil {
		return remote.Source{}, err
	}
	c, err := i.UsableConninfo(ctx, conninfo.OfReceiver(value))
	if err != nil {
		return remote.Source{}, err
	}
	slot, err := i.Settings(ctx, "primary_slot_name")
	if err != nil {
		return remote.Source{}, err
	}
	return i.AskSource(ctx, c, slot["primary_slot_name"], end, end)
}

// following returns the primary_conninfo that follows a route.
func (f file) following(ctx context.Context, i *pg.Instance, r pg.Route) (string, error) {
	major, err := i.Version()
	switch {
	case err != nil:
		return "", err
	case major < pg.ReloadsConninfoMajor:
		return "", fmt.Errorf("found PostgreSQL %d, expected %d or newer, where a reload changes %s", major,
			pg.ReloadsConninfoMajor, setting)
	case i.SettingOverride(setting) == "start_opts":
		return "", errors.New("found primary_conninfo in start_opts, expected it in a configuration file")
	}
	own, err := f.ownConninfo(ctx, i)
	if err != nil {
		return "", err
	}
	c, err := i.UsableConninfo(ctx, own)
	if err != nil {
		return "", err
	}
	if c.Empty() {
		return "", errors.New("primary_conninfo is empty")
	}
	value, err := r.Apply(own, c.Value("port"))
	if err != nil || !r.ByAddress {
		return value, err
	}
	if c, err = i.UsableConninfo(ctx, conninfo.OfReceiver(value)); err != nil {
		return "", err
	}
	if addresses, _ := c.Addresses(ctx); addresses != nil {
		value = conninfo.WithAddresses(value, addresses)
	}
	return value, nil
}

// ownConninfo returns the administrator's primary_conninfo. To read the other files alone, postgres is given a data
// directory that has no postgresql.auto.conf; with -C it does not look at it further.
func (f file) ownConninfo(ctx context.Context, i *pg.Instance) (string, error) {
	if f.own != nil {
		return *f.own, nil
	}
	values, err := i.WithSetting("data_directory", "/").Settings(ctx, setting)
	return values[setting], err
}
