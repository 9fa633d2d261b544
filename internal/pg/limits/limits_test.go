package limits

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
)

func write(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o700))
	return path
}

func TestSettingsOfAUnit(t *testing.T) {
	const values = "LimitNOFILE=524288\nLimitNOFILESoft=1024\nLimitMEMLOCK=infinity\nLimitMEMLOCKSoft=65536\n"
	own, dropIn := write(t, "[Service]\nOOMScoreAdjust=-900\n#LimitNOFILE=1\n"),
		write(t, "[Service]\n LimitMEMLOCK = 64K:infinity\n")
	memlock := []Limit{{"MEMLOCK", unix.Rlimit{Cur: 65536, Max: unix.RLIM_INFINITY}}}
	for name, c := range map[string]struct {
		shown string
		want  Settings
	}{
		"no unit": {"LoadState=not-found\nOOMScoreAdjust=0", Settings{}},
		"no settings": {"LoadState=loaded\nOOMScoreAdjust=0\nFragmentPath=" + write(t, "[Service]\n"), Settings{
			Unit: "b",
		}},
		"the package": {"LoadState=loaded\nOOMScoreAdjust=-900\nFragmentPath=" + own, Settings{
			Unit: "b", OOMScore: new(-900),
		}},
		"masked": {"LoadState=masked\nOOMScoreAdjust=0\nFragmentPath=/dev/null\nDropInPaths=" + dropIn, Settings{
			Unit: "b", OOMScore: new(-1000), Limits: memlock,
		}},
		"with drop-in": {
			"LoadState=loaded\nOOMScoreAdjust=-900\nEnvironment=\"A=b c\" PG_OOM_ADJUST_VALUE=7\nFragmentPath=" + own +
				"\nDropInPaths=" + dropIn, Settings{"b", new(-900), "7", memlock},
		},
	} {
		systemctl := write(t, "#!/bin/sh\ncat <<'END'\nId=a\nLoadState=not-found\n\nId=b\n"+values+c.shown+"\nEND\n")
		found, err := ofFirstUnit(t.Context(), systemd.Systemctl(systemctl), []string{"a", "b"})
		require.NoError(t, err, name)
		assert.Equal(t, c.want, found, name)
	}
}

func TestSystemdThatHangs(t *testing.T) {
	found, err := ofFirstUnit(t.Context(), systemd.Systemctl(write(t, "#!/bin/sh\nexec sleep 600\n")), []string{"a"})
	require.ErrorContains(t, err, "did not end in time")
	assert.Equal(t, Settings{OOMScore: new(-1000)}, found)
}

// seenBy starts a shell in place of a postmaster, and returns what it has been given.
func seenBy(t *testing.T, s Settings) (seen string, unapplied error) {
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	require.NoError(t, err)
	defer out.Close()
	input, started, err := os.Pipe()
	require.NoError(t, err)
	defer input.Close()
	const script = `files=$(ulimit -Sn):$(ulimit -Hn); read _; echo $files $(cat /proc/$$/oom_score_adj) ` +
		`$PG_OOM_ADJUST_FILE $PG_OOM_ADJUST_VALUE`
	p, all, err := s.Start(t.Context(), runner.Cmd{
		Path: "/bin/sh", Args: []string{"-c", script}, Stdin: input, Stdout: out,
	})
	require.NoError(t, err)
	require.NoError(t, started.Close())
	<-p.Done()
	_, err = p.Exited()
	require.NoError(t, err)
	text, err := os.ReadFile(out.Name())
	require.NoError(t, err)
	return string(text), errors.Join(all...)
}

func TestStartWithSettings(t *testing.T) {
	seen, unapplied := seenBy(t, Settings{
		OOMScore: new(900), ChildScore: "950", Limits: []Limit{{"NOFILE", unix.Rlimit{Cur: 300, Max: 400}}},
	})
	require.NoError(t, unapplied)
	assert.Equal(t, "300:400 900 /proc/self/oom_score_adj 950\n", seen)
}

func TestWhatCannotBeAppliedFailsNoStart(t *testing.T) {
	var own unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &own))
	// Even root gets no more files than fs.nr_open, and no score below -1000.
	seen, unapplied := seenBy(t, Settings{
		OOMScore: new(-1001), Limits: []Limit{{"NOFILE", unix.Rlimit{Cur: 300, Max: 1 << 40}}},
	})
	assert.Regexp(t, fmt.Sprintf("^300:%d ", own.Max), seen)
	assert.ErrorContains(t, unapplied, "LimitNOFILE")
	assert.ErrorContains(t, unapplied, "OOMScoreAdjust=-1001")

	_, unapplied = seenBy(t, Settings{Limits: []Limit{{"NOFILE", unix.Rlimit{Cur: 400, Max: 300}}}})
	assert.ErrorContains(t, unapplied, "prlimit ended with exit code 1")
}
