package parameters

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

func TestListsOfNames(t *testing.T) {
	read := func(name, value string) Parameters {
		return Read(func(asked string) string { return map[string]string{name: value}[asked] })
	}
	p := read(metadata.PermanentSlots, " barman,dr_1  barman")
	require.Equal(t, []string{"barman", "dr_1"}, p.PermanentSlots)
	require.Empty(t, p.Wrong)

	p = read(metadata.PermanentSlots, "a-b, barman, Big, pgsqlms_n1")
	require.Equal(t, []string{"barman"}, p.PermanentSlots)
	require.Len(t, p.Wrong, 1)

	p = read(metadata.SyncOutsiders, `Vault-1.example, *, "quoted"`)
	require.Equal(t, []string{"Vault-1.example"}, p.SyncOutsiders)
	require.Len(t, p.Wrong, 1)
}
