package drill

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// What a drill creates. The role may use only its table, and its password never leaves the drill's memory.
const (
	role   = diagnosis.DrillRole
	schema = "pgsqlms_drill"
	table  = schema + ".numbered_rows"
)

// removalSQL is a block of PL/pgSQL that removes the schema and the role.
const removalSQL = `BEGIN
  PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '` + role + `';
  DROP SCHEMA IF EXISTS ` + schema + ` CASCADE;
  IF to_regrole('` + role + `') IS NOT NULL THEN DROP OWNED BY ` + role + `; DROP ROLE ` + role + `; END IF;
END`

// removalFunction runs removalSQL for the role of primary_conninfo. So a drill can clean up wherever the primary is.
const removalFunction = schema + ".remove()"

// creationSQL returns the statements that create all of it. remover is the role of primary_conninfo. The login expires
// in case the drill is killed.
func creationSQL(remover string, until time.Time) string {
	remover = query.RoleInSQL(remover)
	return `CREATE ROLE ` + role + ` LOGIN VALID UNTIL ` + query.Literal(until.Format(time.RFC3339)) + `;
GRANT CONNECT ON DATABASE ` + conninfo.Database + ` TO ` + role + `;
CREATE SCHEMA ` + schema + `;
GRANT USAGE ON SCHEMA ` + schema + ` TO ` + role + `, ` + remover + `;
CREATE TABLE ` + table + ` (id bigint PRIMARY KEY, writer text NOT NULL);
GRANT SELECT, INSERT ON ` + table + ` TO ` + role + `;
CREATE FUNCTION ` + removalFunction + ` RETURNS void LANGUAGE plpgsql SECURITY DEFINER
  SET search_path = pg_catalog, pg_temp AS $$` + removalSQL + `$$;
REVOKE ALL ON FUNCTION ` + removalFunction + ` FROM PUBLIC;
GRANT EXECUTE ON FUNCTION ` + removalFunction + ` TO ` + remover + `;
`
}

// usage is what the primary says about its clients, and about an earlier drill.
type usage struct {
	clients     int    // other than those of pgsqlms
	roles       string // of those clients
	hasObjects  bool   // the role or the schema exists
	removable   bool   // removalFunction exists, and a superuser has created it
	publication string // that would publish the drill's table
	tls         bool
}

const usageSQL = `SELECT count(*), string_agg(DISTINCT usename, ', '),
  to_regrole('` + role + `') IS NOT NULL OR to_regnamespace('` + schema + `') IS NOT NULL,
  EXISTS (SELECT FROM pg_proc JOIN pg_roles ON pg_roles.oid = proowner
    WHERE pronamespace = to_regnamespace('` + schema + `') AND proname = 'remove' AND pronargs = 0 AND rolsuper),
  (SELECT min(pubname::text) FROM pg_publication WHERE puballtables), current_setting('ssl')::bool
FROM pg_stat_activity
WHERE backend_type = 'client backend' AND usename <> '` + role + `'
  AND application_name <> '` + conninfo.ApplicationName + `'`

func askUsage(ctx context.Context, conn *query.Conn) (usage, error) {
	r, err := conn.Single(ctx, usageSQL, 6)
	if err != nil {
		return usage{}, err
	}
	clients, err := strconv.Atoi(r.Text(0))
	return usage{clients, r.Text(1), r.Bool(2), r.Bool(3), r.Text(4), r.Bool(5)}, err
}

// onPrimary calls do with a connection to the primary: as the superuser on this node, and otherwise as the role of
// primary_conninfo.
func onPrimary[T any](
	ctx context.Context, d *diagnosis.Diagnosis, do func(context.Context, *query.Conn) (T, error),
) (result T, err error) {
	ctx, cancel := runner.WithTimeout(ctx, survey.SurveyWait)
	defer cancel()
	var conn *query.Conn
	switch {
	case d.Primary == "":
		return result, errors.New("there is no primary")
	case d.Instance.Instance == nil:
		return result, d.Local.Err
	case d.Primary == d.Node:
		conn, err = survey.Query(ctx, d.Instance, (*pg.Instance).Connect)
	default:
		var at pg.Conninfo
		if at, err = d.PrimaryConninfo(ctx); err == nil {
			conn, err = survey.QueryAt(ctx, d.Instance, (*pg.Instance).ConnectRemote, at.At(d.Primary))
		}
	}
	if err != nil {
		return result, err
	}
	defer conn.Close()
	return do(ctx, conn)
}

// createObjects creates the role and its table. The primary must be on this node.
func createObjects(ctx context.Context, d *diagnosis.Diagnosis, password string, until time.Time) (usage, error) {
	return onPrimary(ctx, d, func(ctx context.Context, conn *query.Conn) (usage, error) {
		at, err := d.PrimaryConninfo(ctx)
		if err == nil {
			remover := cmp.Or(at.Value("user"), d.Instance.User.Name)
			err = conn.ChangeRole(ctx, role, creationSQL(remover, until), password)
		}
		if err != nil {
			return usage{}, err
		}
		return askUsage(ctx, conn)
	})
}

// removeObjects removes the role and the schema, if they exist.
func removeObjects(ctx context.Context, d *diagnosis.Diagnosis) error {
	_, err := onPrimary(ctx, d, func(ctx context.Context, conn *query.Conn) ([][]query.Row, error) {
		switch u, err := askUsage(ctx, conn); {
		case err != nil || !u.hasObjects:
			return nil, err
		case d.Primary == d.Node:
			return conn.Query(ctx, "DO $$"+removalSQL+"$$")
		case !u.removable:
			return nil, errors.New("without " + removalFunction + ", only the primary's node can do that")
		}
		return conn.Query(ctx, "SELECT "+removalFunction)
	})
	return err
}
