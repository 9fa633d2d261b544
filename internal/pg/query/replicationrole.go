package query

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/wal"
)

// ReplicationRole is the role that `pgsqlms init` creates: standbys, pg_rewind and the commands connect as it.
const ReplicationRole = "pgsqlms_replicator"

// ReplicationRoleSQL creates that role with the least rights that it needs, or completes it. It leaves the password
// alone. Outside the data directory and log_directory, the role may read only the configuration files, through one
// function. Its sessions may not turn off their own logging, so a new role gets that as a default. An existing role
// keeps its settings.
const ReplicationRoleSQL = `DO $$ BEGIN CREATE ROLE ` + ReplicationRole + `;
  ALTER ROLE ` + ReplicationRole + ` IN DATABASE postgres SET log_statement = 'none';
  ALTER ROLE ` + ReplicationRole + ` IN DATABASE postgres SET pgaudit.log = 'none';
EXCEPTION WHEN duplicate_object THEN NULL; END $$;
ALTER ROLE ` + ReplicationRole + ` LOGIN REPLICATION;
GRANT pg_monitor TO ` + ReplicationRole + `;
GRANT CONNECT ON DATABASE postgres TO ` + ReplicationRole + `;
GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
  pg_read_binary_file(text, bigint, bigint, boolean), pg_hba_file_rules(), pg_show_all_file_settings()
    TO ` + ReplicationRole + `;
GRANT SELECT ON pg_hba_file_rules, pg_file_settings TO ` + ReplicationRole + `;
CREATE SCHEMA IF NOT EXISTS pgsqlms;
ALTER SCHEMA pgsqlms OWNER TO CURRENT_USER;
DROP FUNCTION IF EXISTS ` + configurationFilesFunction + `;
` + FilesFunctionSQL + `REVOKE ALL ON FUNCTION ` + configurationFilesFunction + ` FROM PUBLIC;
GRANT USAGE ON SCHEMA pgsqlms TO ` + ReplicationRole + `;
GRANT EXECUTE ON FUNCTION ` + configurationFilesFunction + ` TO ` + ReplicationRole + `;
`

// DropReplicationSQL drops the slots of the nodes, and what ReplicationRoleSQL has created. Objects that somebody has
// put into the schema stay. A role that owns objects, or has rights in another database, only loses its login.
const DropReplicationSQL = `SELECT pg_catalog.pg_drop_replication_slot(slot_name) FROM pg_catalog.pg_replication_slots
  WHERE slot_type = 'physical' AND pg_catalog.starts_with(slot_name, '` + wal.AgentSlotPrefix + `');
DROP FUNCTION IF EXISTS ` + configurationFilesFunction + `;
DO $$ BEGIN DROP SCHEMA IF EXISTS pgsqlms; EXCEPTION WHEN dependent_objects_still_exist THEN NULL; END $$;
DO $$ BEGIN
  IF EXISTS (SELECT FROM pg_catalog.pg_shdepend WHERE refobjid = pg_catalog.to_regrole('` + ReplicationRole + `')
    AND deptype = 'o')
    THEN RAISE dependent_objects_still_exist; END IF;
  DROP OWNED BY ` + ReplicationRole + `;
  DROP ROLE ` + ReplicationRole + `;
EXCEPTION WHEN undefined_object THEN NULL;
  WHEN dependent_objects_still_exist THEN ALTER ROLE ` + ReplicationRole + ` NOLOGIN NOREPLICATION; END $$;
`

// unloggedSQL keeps a failed statement out of the log, too, and all out of pg_stat_statements. The session's commits
// wait for no standby, since none can stream before the role exists.
const unloggedSQL = `SET log_min_error_statement = panic; SET pg_stat_statements.track_utility = off; SET ` +
	`synchronous_commit = local`

// CreateReplicationRole runs ReplicationRoleSQL and, in the same transaction, sets the password unless that is empty.
func (c *Conn) CreateReplicationRole(ctx context.Context, password string) error {
	return c.ChangeRole(ctx, ReplicationRole, ReplicationRoleSQL, password)
}

// SetReplicationPassword sets the role's password, and leaves its rights alone.
func (c *Conn) SetReplicationPassword(ctx context.Context, password string) error {
	return c.ChangeRole(ctx, ReplicationRole, "", password)
}

// UpdateFilesFunction runs FilesFunctionSQL.
func (c *Conn) UpdateFilesFunction(ctx context.Context) error {
	return c.ChangeRole(ctx, ReplicationRole, FilesFunctionSQL, "")
}

// ChangeRole runs statements, and sets a role's password unless that is empty. The server gets only the SCRAM secret.
func (c *Conn) ChangeRole(ctx context.Context, role, sql, password string) error {
	if password != "" {
		salt := make([]byte, 16)
		_, _ = rand.Read(salt) // it never fails
		secret, err := scramSecret(password, salt, scramIterations)
		if err != nil {
			return err
		}
		sql += "ALTER ROLE " + RoleInSQL(role) + " PASSWORD " + Literal(secret)
	}
	if _, err := c.Query(ctx, unloggedSQL); err != nil {
		return err
	}
	_, err := c.Query(ctx, sql)
	return err
}

// MayRewindSQL tells whether the role in a row of pg_roles may call the functions in the "Notes" on pg_rewind in
// PostgreSQL's manual. A superuser may.
const MayRewindSQL = `(SELECT bool_and(pg_catalog.has_function_privilege(rolname, 'pg_catalog.' || f, 'execute'))
  FROM pg_catalog.unnest(ARRAY['pg_ls_dir(text,boolean,boolean)', 'pg_stat_file(text,boolean)',
    'pg_read_binary_file(text)', 'pg_read_binary_file(text,bigint,bigint,boolean)']) AS f)`

// RoleState is what a server has of the result of CreateReplicationRole.
type RoleState struct {
	Exists      bool
	HasFunction bool // the one by which a joining node reads the configuration
	MayRewind   bool
	OldFunction bool // the stored function differs from FilesFunctionSQL
	HasPassword bool // the one that was asked about
}

// ReplicationRoleState returns the state of that role.
func (c *Conn) ReplicationRoleState(ctx context.Context, password string) (RoleState, error) {
	const role = " FROM pg_catalog.pg_authid WHERE rolname = '" + ReplicationRole + "')"
	r, err := c.Single(ctx, "SELECT EXISTS (SELECT"+role+", "+filesFunctionBodySQL+", (SELECT rolpassword"+role+
		", coalesce((SELECT "+MayRewindSQL+role+", false)", 4)
	if err != nil {
		return RoleState{}, err
	}
	return RoleState{
		Exists: r.Bool(0), HasFunction: !r.null(1), MayRewind: r.Bool(3),
		OldFunction: !r.null(1) && !slices.Equal(strings.Fields(r.Text(1)), strings.Fields(configurationFilesSQL)),
		HasPassword: isSecretOf(r.Text(2), password),
	}, nil
}

// scramIterations is PostgreSQL's default.
const scramIterations = 4096

// scramSecret returns a password as pg_authid stores it (RFC 5802). The password must be ASCII, which SASLprep leaves
// as it is.
func scramSecret(password string, salt []byte, iterations int) (string, error) {
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return "", err
	}
	key := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored, text := sha256.Sum256(key("Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, text(salt), text(stored[:]), text(key("Server Key"))),
		nil
}

// isSecretOf reports whether a value of pg_authid.rolpassword is the SCRAM secret of a password.
func isSecretOf(secret, password string) bool {
	fields := strings.FieldsFunc(secret, func(r rune) bool { return r == '$' || r == ':' })
	if len(fields) != 5 {
		return false
	}
	iterations, _ := strconv.Atoi(fields[1])
	salt, _ := base64.StdEncoding.DecodeString(fields[2])
	again, err := scramSecret(password, salt, iterations)
	return err == nil && again == secret
}
