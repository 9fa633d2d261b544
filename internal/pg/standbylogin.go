package pg

import (
	"cmp"
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"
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
)

// OfAllNodes reports whether the cause is in the catalog, which all nodes share.
func (c LoginCause) OfAllNodes() bool { return c == LoginPassword || c == LoginRole }

// TryStandbyLogin logs in at a node as this instance's WAL receiver would if that node were the primary. An error means that the
// outcome is open.
func (i *Instance) TryStandbyLogin(ctx context.Context, c Conninfo, node string) (LoginRefusal, error) {
	at, sameNetwork, err := c.AsPrimary(ctx, node)
	if err != nil {
		return LoginRefusal{}, err
	}
	_, err = i.TryReplication(ctx, at)
	refusal := loginRefusalOf(err)
	if refusal.Cause == "" || !sameNetwork && !refusal.Cause.OfAllNodes() {
		return LoginRefusal{}, err
	}
	refusal.Role = cmp.Or(c.Value("user"), i.runner().Name)
	return refusal, nil
}

// loginRefusalOf classifies the error of a connection. The server's refusals share one SQLSTATE, so the function that has raised it counts.
func loginRefusalOf(err error) LoginRefusal {
	var said *pgconn.PgError
	switch {
	case IsCertificate(err):
		return LoginRefusal{Cause: LoginCertificate, Message: NotConnected(err)}
	case !errors.As(err, &said):
	case said.Code == codeInvalidPassword:
		return LoginRefusal{Cause: LoginPassword, Message: serverMessage(said)}
	case said.Code == codeNoPrivilege, IsAuth(err) && said.Routine == "InitializeSessionUserId":
		return LoginRefusal{Cause: LoginRole, Message: serverMessage(said)}
	case IsAuth(err):
		return LoginRefusal{Cause: LoginRule, Message: serverMessage(said)}
	}
	return LoginRefusal{}
}
