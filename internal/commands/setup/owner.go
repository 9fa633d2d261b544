package setup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// FindInstance is ChooseInstance for the system user who owns the instance.
func (p *Planner) FindInstance(ctx context.Context, dataDir, binDir string) {
	name, dirs := metadata.Default(metadata.SystemUser), []string{dataDir}
	if usual, err := runner.LookupUser(ctx, name); err == nil && dataDir == "" {
		if known := p.Instances(ctx, usual); len(known) == 1 {
			dirs = []string{known[0].DataDir, filepath.Dir(known[0].ConfigFile)}
		} else if all := p.BinDirs(); len(known) == 0 && len(all) > 0 { // that user may be unable to see it
			dirs = []string{p.UsualLayout(ctx, usual, cmp.Or(binDir, all[0])).DataDir}
		}
	}
	for _, dir := range slices.Backward(dirs) {
		name = cmp.Or(instanceOwner(ctx, dir), name)
	}
	if owner, found := p.SystemUser(ctx, name); found {
		p.ChooseInstance(ctx, owner, dataDir, binDir)
	}
}

// instanceOwner returns the owner of a directory with an instance's data or configuration. It is empty for root, and
// for any other directory.
func instanceOwner(ctx context.Context, dir string) string {
	info, err := os.Stat(dir)
	if err != nil {
		return ""
	}
	stat, _ := info.Sys().(*syscall.Stat_t)
	named, err := user.LookupId(strconv.FormatUint(uint64(stat.Uid), 10))
	if err != nil || stat.Uid == 0 {
		return ""
	}
	owner, err := runner.LookupUser(ctx, named.Username)
	if err != nil || !local.Exists(owner, filepath.Join(dir, "PG_VERSION")) &&
		!local.Exists(owner, filepath.Join(dir, local.ConfigName)) {
		return ""
	}
	return owner.Name
}

// unreadableToDo returns the remedy for a data directory that the system user cannot read.
func (p *Planner) unreadableToDo(ctx context.Context) string {
	l := p.Layout
	owner := instanceOwner(ctx, l.DataDir)
	if major, name := p.DebianName(l); major != "" && owner != "" && owner != l.User.Name {
		return "it has an instance of " + owner + "; only if you do not need that: " +
			shell.As(owner, "pg_dropcluster", "--stop", major, name) +
			"; then create an empty one in its place, with pg_createcluster and its option --user " +
			shell.Word(l.User.Name)
	}
	return "correct its owner and mode"
}

// chooseSuperuser finds the role as which the agent logs in. That is the one of the system user's name if it will do,
// and otherwise a superuser as which the instance admits that user already. No role and no rule is added.
func (p *initPlanner) chooseSuperuser(ctx context.Context) error {
	own, stored := p.Layout.User.Name, p.DB.Superusers()
	mapped, err := p.mappedRoles(ctx)
	if p.Data.postmaster != 0 {
		for _, role := range slices.Concat([]string{own}, mapped, stored) {
			if p.takeSuperuser(role); p.WithConn(ctx, isSuperuser) == nil {
				return nil
			}
		}
		p.takeSuperuser(own) // askRunning reports why that fails
		return err
	}
	if len(stored) == 0 || slices.Contains(stored, own) {
		return nil
	}
	if n := slices.IndexFunc(mapped, func(role string) bool { return slices.Contains(stored, role) }); n >= 0 {
		p.takeSuperuser(mapped[n])
		return nil
	}
	p.Checks.Fail(checkInstance, "", "it is stopped, and its superusers are "+console.And(stored),
		"one as which the system user "+own+" is known to get in", "start PostgreSQL, so that init can try them")
	return err
}

func (p *initPlanner) takeSuperuser(role string) {
	if p.Layout.Superuser = role; role == p.Layout.User.Name {
		p.Layout.Superuser = ""
	}
	p.DB = pg.New(p.Layout.Config)
}

var errNoSuperuser = errors.New("its role is no superuser")

func isSuperuser(conn *query.Conn) error {
	if conn.PgConn.ParameterStatus("is_superuser") != "on" {
		return errNoSuperuser
	}
	return nil
}

// mappedRoles returns the roles that pg_ident.conf gives the system user.
func (p *initPlanner) mappedRoles(ctx context.Context) (roles []string, err error) {
	file, err := p.DB.Setting(ctx, "ident_file")
	if err != nil {
		return nil, err
	}
	loaded, err := conftext.Load(p.Disk(), conftext.Roots{Ident: file, Major: p.Layout.Major})
	for _, e := range loaded.Maps {
		if f := strings.Fields(strings.ReplaceAll(e.Text, `"`, "")); len(f) == 3 && f[1] == p.Layout.User.Name {
			roles = append(roles, f[2])
		}
	}
	return roles, err
}

// loginToDo returns the remedy for a running instance that admits the system user as no superuser.
func (p *initPlanner) loginToDo() string {
	l := p.Layout
	todo := `put the line "local all ` + l.User.Name + ` peer" first in ` + l.HBAFile + ", and reload"
	if !slices.Contains(p.DB.Superusers(), l.User.Name) {
		todo = "unless it has that superuser, create it: CREATE ROLE " + query.RoleInSQL(l.User.Name) +
			" SUPERUSER LOGIN; then " + todo
	}
	return todo
}
