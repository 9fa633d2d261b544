package virtualip

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/ocf"
)

func TestAnActionWithoutAResourceIsRefused(t *testing.T) {
	for action, want := range map[string]ocf.ExitCode{
		"start": ocf.ErrArgs, "stop": ocf.ErrArgs, "monitor": ocf.ErrArgs, "validate-all": ocf.ErrArgs,
		"meta-data": ocf.Success,
	} {
		var stdout, stderr strings.Builder
		code := Agent{
			Req: ocf.ParseRequest([]string{action}, nil, time.Now()), Log: ocf.NewLogger("", "", nil, &stderr, true),
			Stdout: &stdout, Stderr: &stderr,
		}.Run(t.Context())
		assert.Equal(t, want, code, action)
		assert.Equal(t, want != ocf.Success, strings.Contains(stderr.String(), "to do: pcs resource status"), action)
	}
}
