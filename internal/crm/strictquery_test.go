package crm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnUnreadableAnswerIsNotAnEmptyOne(t *testing.T) {
	values, err := parseAttributeStrict("name=\"gap\" host=\"n1\" value=\"a b\"\nname=\"gap\" host=\"n2\" value=\"\"\n",
		"gap")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"n1": "a b"}, values)
	values, err = parseAttributeStrict("\n", "gap")
	require.NoError(t, err)
	require.Empty(t, values)
	for _, output := range []string{
		"Try again later", `name="gap" host="n1" value="a`, `name="other" host="n1" value="a"`,
	} {
		_, err := parseAttributeStrict(output, "gap")
		require.ErrorContains(t, err, "expected the values of gap", output)
	}
}
