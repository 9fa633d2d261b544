package reason

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/ocf"
)

func TestRefuseTakesTheCodeOfTheCause(t *testing.T) {
	code, err := Refuse(Control.Because(errors.New("cause"), "/data"))
	assert.Equal(t, ocf.ErrArgs, code)
	assert.EqualError(t, err, "cause; result: global/pg_control of /data is damaged or cannot be read")
}
