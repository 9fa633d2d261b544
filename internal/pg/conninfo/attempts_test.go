package conninfo

import (
	"errors"
	"fmt"
	"io"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/libpq"
)

func TestTheSecondTryHidesNoCause(t *testing.T) {
	rejected := &pgconn.PgError{Code: "28000", Routine: "ClientAuthentication"}
	full := &pgconn.PgError{Code: "53100", Routine: "write_item"}
	noLogin := &pgconn.PgError{Code: "28000", Routine: "InitializeSessionUserId"}
	for name, c := range map[string]struct {
		attempts []error
		want     error // nil for all of them
	}{
		"a full disk":                  {[]error{full, rejected}, full},
		"a role without LOGIN":         {[]error{noLogin, rejected}, noLogin},
		"a backend that dies":          {[]error{io.ErrUnexpectedEOF, rejected}, io.ErrUnexpectedEOF},
		"a reset":                      {[]error{syscall.ECONNRESET, rejected}, syscall.ECONNRESET},
		"a certificate of no interest": {[]error{libpq.ErrCertificate, full, rejected}, full},
		"a certificate":                {[]error{libpq.ErrCertificate, rejected}, nil},
		"no line":                      {[]error{rejected, rejected}, nil},
	} {
		all := fmt.Errorf("failed to connect: %w", errors.Join(c.attempts...))
		if c.want == nil {
			c.want = all
		}
		assert.Equal(t, c.want, cause(all), name)
	}
}
