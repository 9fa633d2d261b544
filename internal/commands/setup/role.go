package setup

import (
	"context"
	"slices"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const (
	localCommit    = "SET synchronous_commit = local;\n"
	passwordByHand = "in psql: \\password " + query.ReplicationRole
)

// addRole appends the step that creates the replication role.
func (p *initPlanner) addRole() {
	p.addRoleStep(p.createRole(p.login.password))
}

// roleStep is a change to the replication role.
type roleStep struct {
	text, byHand string
	do           func(context.Context, *query.Conn) error
}

func (p *Planner) addRoleStep(s roleStep) {
	p.Add(s.text, s.byHand, func(ctx context.Context) error {
		return p.WithConn(ctx, func(conn *query.Conn) error {
			if standby, err := conn.InRecovery(ctx); err != nil || standby {
				// another node could join, so the role exists
				return err
			}
			return s.do(ctx, conn)
		})
	})
}

// createRole returns the step that creates the role, or completes its rights. Without a password, the role keeps its
// own.
func (p *initPlanner) createRole(password string) roleStep {
	s := roleStep{text: "complete the rights of the role " + query.ReplicationRole,
		byHand: p.SQLByHand(localCommit + query.ReplicationRoleSQL)}
	if password != "" {
		s.text, s.byHand = "create the role "+query.ReplicationRole+" with the password "+p.login.from,
			s.byHand+"\n# then, "+passwordByHand
		s.text += ", and with log_statement=none and pgaudit.log=none in the database postgres"
	}
	s.do = func(ctx context.Context, conn *query.Conn) error { return conn.CreateReplicationRole(ctx, password) }
	return s
}

// updateFunction returns the step that replaces an outdated function: the database stores it, so no upgrade of a
// package changes it. Data without the function stays so.
func (p *Planner) updateFunction() roleStep {
	return roleStep{
		text:   "update the function by which join reads the configuration",
		byHand: p.SQLByHand(localCommit + query.FilesFunctionSQL),
		do: func(ctx context.Context, conn *query.Conn) error {
			if role, err := conn.ReplicationRoleState(ctx, ""); err != nil || !role.OldFunction {
				return err
			}
			return conn.UpdateFilesFunction(ctx)
		},
	}
}

// missingOfRole returns what a later run does to the role. The administrator may have changed its password, or taken
// rights away. So it gets a password only from --password-file, and its rights only if a repair or a join needs
// them. They are lost with the database postgres, as by the restore of a dump from pg_dumpall --clean.
func (p *initPlanner) missingOfRole(role query.RoleState) (steps []roleStep) {
	if !role.Exists {
		return []roleStep{p.createRole(p.login.password)}
	}
	if !role.MayRewind && ParametersOf(p.Primitive.Params).Repair != metadata.RepairOff || !role.HasFunction &&
		slices.ContainsFunc(p.others(), func(node string) bool { return p.CIB.AwaitsJoin(p.Primitive, node) }) {
		steps = append(steps, p.createRole(""))
	}
	if role.OldFunction {
		steps = append(steps, p.updateFunction())
	}
	if !role.HasPassword && p.o.Password != "" {
		steps = append(steps, roleStep{
			text:   "give the role " + query.ReplicationRole + " the password " + p.login.from,
			byHand: "# " + passwordByHand,
			do: func(ctx context.Context, conn *query.Conn) error {
				return conn.SetReplicationPassword(ctx, p.login.password)
			},
		})
	}
	return steps
}

// finishRole appends the steps for what the role lacks. Without a primary, that is found out once there is one.
func (p *initPlanner) finishRole(ctx context.Context, primary string) error {
	if primary == "" {
		s := p.createRole(p.login.password)
		s.text, s.do = s.text+", unless it exists", p.completeRole
		p.addRoleStep(s)
	}
	if primary != p.Node {
		return nil
	}
	return p.WithConn(ctx, func(conn *query.Conn) error {
		role, err := conn.ReplicationRoleState(ctx, p.login.password)
		for _, s := range p.missingOfRole(role) {
			p.addRoleStep(s)
		}
		if role.Exists && !role.HasPassword && p.o.Password == "" {
			p.Checks.Warn("password", "", "the role "+query.ReplicationRole+" does not have the one "+p.login.from+
				", and keeps its own", "the same, unless the nodes log in otherwise",
				"to set it: add --password-file FILE")
		}
		return err
	})
}

func (p *initPlanner) completeRole(ctx context.Context, conn *query.Conn) error {
	role, err := conn.ReplicationRoleState(ctx, p.login.password)
	for _, s := range p.missingOfRole(role) {
		if err == nil {
			err = s.do(ctx, conn)
		}
	}
	return err
}

// SQLByHand returns the command that runs SQL on the local instance.
func (p *Planner) SQLByHand(sql string) string {
	l := p.Layout
	psql := runner.Cmd{
		Path: l.Program("psql"), Args: []string{"-h", l.Host, "-p", l.PortText(), "-d", "postgres"}, User: &l.User,
	}
	if l.Superuser != "" {
		psql.Args = append(psql.Args, "-U", l.Superuser)
	}
	return plan.ByHand(psql) + " " + shell.Input(sql)
}

// AddFunctionUpdate appends the step of updateFunction in a cluster that init has made. Restored or upgraded data has
// the function that it had before.
func (p *Planner) AddFunctionUpdate() {
	if p.CIB.NeedsJoin(p.Primitive) {
		s := p.updateFunction()
		s.text += ", if it is outdated"
		p.addRoleStep(s)
	}
}
