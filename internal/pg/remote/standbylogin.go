package remote

import (
	"cmp"
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// LoginRefusal is why a server would not let a standby log in. It is empty if nothing is known to prevent that.
type LoginRefusal struct {
	Cause   LoginCause `json:"cause"`
	Role    string     `json:"role"`
	Message string     `json:"message"` // the server's, or that of TLS
}

// LoginCause says what has to be corrected. Agents publish these words.
type LoginCause string

// The causes of a refused login.
const (
	LoginPassword    LoginCause = "password"
	LoginRole        LoginCause = "role" // it is missing, or lacks LOGIN or REPLICATION
	LoginRule        LoginCause = "rule" // of pg_hba.conf
	LoginCertificate LoginCause = "certificate"
	LoginUnanswered  LoginCause = "unanswered" // the server is down, busy or out of reach
)

// OfAllNodes reports whether the cause is in the catalog, which all nodes share.
func (c LoginCause) OfAllNodes() bool { return c == LoginPassword || c == LoginRole }

// TryStandbyLogin logs in at a node as this instance's WAL receiver would if that node were the primary.
//
// That cannot be done if the node's name is in another network, for which pg_hba.conf may have other rules, or if the
// server asks for a password in cleartext. A standby then logs in at its primary, which tests what all nodes share.
func (cl *Client) TryStandbyLogin(ctx context.Context, c conninfo.Conninfo, node string) LoginRefusal {
	try := func(at conninfo.Conninfo) (refusal LoginRefusal, err error) {
		_, err = cl.TryReplication(ctx, at)
		if refusal = loginRefusalOf(err); refusal.Cause != "" {
			refusal.Role = cmp.Or(c.Value("user"), cl.dir.Config().Runner().Name)
		}
		return refusal, err
	}
	if at, found := c.AsPrimary(ctx, node); found {
		if refusal, err := try(at); err == nil || refusal.Cause != "" {
			return refusal
		}
	}
	if standby, _ := cl.dir.StandbySignal(); standby { // a primary is refused by its own pg_hba.conf
		if refusal, _ := try(c); refusal.Cause.OfAllNodes() {
			return refusal
		}
	}
	return LoginRefusal{}
}

// loginRefusalOf classifies the error of a connection. The server's refusals share one SQLSTATE, so the function that
// has raised it counts.
func loginRefusalOf(err error) LoginRefusal {
	var said *pgconn.PgError
	switch {
	case query.IsCertificate(err):
		return LoginRefusal{Cause: LoginCertificate, Message: query.NotConnected(err)}
	case query.IsTransient(err) && !query.IsAuth(err): // without a message, which would change at each attempt
		return LoginRefusal{Cause: LoginUnanswered}
	case !errors.As(err, &said):
	case said.Code == query.CodeInvalidPassword:
		return LoginRefusal{Cause: LoginPassword, Message: query.ServerMessage(said)}
	case said.Code == query.CodeNoPrivilege, query.IsAuth(err) && said.Routine == "InitializeSessionUserId":
		return LoginRefusal{Cause: LoginRole, Message: query.ServerMessage(said)}
	case query.IsAuth(err):
		return LoginRefusal{Cause: LoginRule, Message: query.ServerMessage(said)}
	}
	return LoginRefusal{}
}
