package volumes

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/sys/systemd"
)

func TestFirstMissing(t *testing.T) {
	const fstab = "/dev/sdb1 /data xfs nofail 0 2\n/dev/sdc1 /data/15/pg_wal xfs nofail 0 2\n"
	dirs := []string{"/etc/postgresql/15/main", "/data/15"}
	assert.Equal(t, "/data", firstMissing(fstab, []string{"/"}, nil, dirs))
	assert.Empty(t, firstMissing(fstab, []string{"/", "/data"}, nil, dirs),
		"a volume below the directory does not explain that it is empty")
	assert.Equal(t, "/data", firstMissing("", []string{"/"}, []systemd.Mount{{Point: "/data"}}, dirs))
	assert.Empty(t, firstMissing("", []string{"/", "/data"}, []systemd.Mount{{Point: "/data", Mounted: true}}, dirs))
}
