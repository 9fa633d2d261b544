//go:build lab

package packages

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// "make release" has both architectures, each as what it says it is.
func TestReleaseOfBothArchitectures(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	dist := t.TempDir()
	said, err := exec.CommandContext(ctx, "make", "-C", "../..", "release", "DIST="+dist, "VERSION=1.2.3+4.g01234567").
		CombinedOutput()
	require.NoError(t, err, "%s", said)
	require.Contains(t, string(said), "1.2.3+4.g01234567 is no release")

	out := inSandbox(t, []lab.Bind{{Host: dist, Inside: "/dist"}}, `
		cd /dist
		ls
		sha256sum --quiet -c SHA256SUMS
		for file in *.deb; do
			echo "$file is $(dpkg-deb -f $file Version) for $(dpkg-deb -f $file Architecture), $(dpkg-deb --fsys-tarfile $file |
				tar -xO ./usr/lib/ocf/resource.d/heartbeat/pgsqlms | od -An -tx1 -j18 -N1)"
		done
		for file in *.rpm; do echo "$file is $(rpm -qp --qf '%{VERSION} for %{ARCH}' $file 2>/dev/null)"; done`)
	require.Contains(t, out, `Packages
Release
SHA256SUMS
pgsqlms-1.2.3+4.g01234567-1.aarch64.rpm
pgsqlms-1.2.3+4.g01234567-1.x86_64.rpm
pgsqlms-1.2.3+4.g01234567-linux-amd64.tar.gz
pgsqlms-1.2.3+4.g01234567-linux-arm64.tar.gz
pgsqlms_1.2.3+4.g01234567_amd64.deb
pgsqlms_1.2.3+4.g01234567_arm64.deb
`)
	// The last number is e_machine of the program's ELF header.
	require.Contains(t, out, "_amd64.deb is 1.2.3+4.g01234567 for amd64,  3e\n")
	require.Contains(t, out, "_arm64.deb is 1.2.3+4.g01234567 for arm64,  b7\n")
	require.Contains(t, out, ".x86_64.rpm is 1.2.3+4.g01234567 for x86_64\n")
	require.Contains(t, out, ".aarch64.rpm is 1.2.3+4.g01234567 for aarch64\n")

	// The directory is an apt repository.
	out = inSandbox(t, []lab.Bind{{Host: dist, Inside: "/dist"}}, `
		rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/*
		echo 'deb [trusted=yes] file:/dist ./' > /etc/apt/sources.list
		apt-get -q update
		apt-cache policy pgsqlms`)
	require.Contains(t, out, "Candidate: 1.2.3+4.g01234567\n")

	assertSameBytes(ctx, t, dist)
}

// assertSameBytes builds the release again, from a copy of the sources in another directory, without git and at another
// time.
func assertSameBytes(ctx context.Context, t *testing.T, dist string) {
	t.Helper()
	top, err := filepath.Abs("../..")
	require.NoError(t, err)
	epoch, err := exec.CommandContext(ctx, "git", "-C", top, "log", "-1", "--format=%ct").Output()
	require.NoError(t, err)
	copied, again := t.TempDir(), t.TempDir()
	script := `git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -c | tar -x -C "$1"
		ln -s "$PWD/.cache" "$1/.cache"
		make -C "$1" release DIST="$2"`
	cmd := exec.CommandContext(ctx, "sh", "-ec", script, "sh", copied, again)
	cmd.Dir = top
	cmd.Env = append(os.Environ(), "VERSION=1.2.3+4.g01234567", "SOURCE_DATE_EPOCH="+strings.TrimSpace(string(epoch)))
	said, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", said)
	for _, name := range []string{"SHA256SUMS", "Packages", "Release"} {
		first, err := os.ReadFile(filepath.Join(dist, name))
		require.NoError(t, err)
		second, err := os.ReadFile(filepath.Join(again, name))
		require.NoError(t, err)
		require.Equal(t, string(first), string(second), name)
	}
}

// dpkg and rpm take the versions that tools/version.sh makes for later ones as they were made.
func TestVersionsSort(t *testing.T) {
	out := inSandbox(t, nil, `
		older=0.5.0
		for newer in 0.5.0+0.gffffffff.dirty 0.5.0+1.g01234567 \
			1.0.0~rc1 1.0.0~rc1+2.g01234567 1.0.0~rc2 1.0.0 1.0.0+3.gffffffff 1.0.0+12.g01234567 1.0.1 1.9.0 1.10.0; do
			dpkg --compare-versions $older lt $newer || echo "dpkg: $older is not before $newer"
			rpm --eval "%{lua: print(rpm.vercmp('$older', '$newer'))}" | grep -qx -- -1 || echo "rpm: $older is not before $newer"
			older=$newer
		done
		echo compared`)
	require.Equal(t, "compared\n", out)
}
