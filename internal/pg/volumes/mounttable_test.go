package volumes

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnescapeOctal(t *testing.T) {
	for text, want := range map[string]string{
		`/a\040b`: "/a b", `/a\134040b`: `/a\040b`, `/a\011\012`: "/a\t\n", `/a\04`: `/a\04`, `/a\990`: `/a\990`,
		`\`: `\`, "": "",
	} {
		require.Equal(t, want, unescapeOctal(text), text)
	}
}

// Entries of fstab that concern the data directory and are not mounted are found.
func TestUnmounted(t *testing.T) {
	const fstab = `# /dev/sdx /data ext4 defaults 0 0
UUID=1 / ext4 errors=remount-ro 0 1
/dev/sdb1 /data/pg\040sql/ xfs defaults 0 2
/dev/sdc1	/data/pg\040sql/15/main/pg_wal	xfs	defaults	0	2
/dev/sdd1 /data/pg\040sql/15/main2 xfs defaults 0 2
/dev/sde1 /srv ext4 defaults 0 2
/dev/sdf1 none swap sw 0 0
short
`
	const volume, wal, dir = "/data/pg sql", "/data/pg sql/15/main/pg_wal", "/data/pg sql/15/main"
	require.Equal(t, []string{volume, wal}, Unmounted(fstab, []string{"/"}, dir))
	require.Equal(t, []string{wal}, Unmounted(fstab, []string{"/", volume}, dir))
	require.Empty(t, Unmounted(fstab, []string{"/", volume, wal}, dir))
	require.Empty(t, Unmounted(fstab, []string{"/"}, "/var/lib/postgresql"))
}
