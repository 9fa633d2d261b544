package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/secret"
)

func TestTheStatusAttributeHoldsNoPassword(t *testing.T) {
	require.Equal(t, "role 'password="+secret.Mask+"' does not exist", sanitizeStatus(`role "password=two words" does not exist`))
}
