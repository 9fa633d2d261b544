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
)

const crmNode = "#!/bin/sh\nprintf '%s\\n' '1 n1 member' '2 n2 member' '3 n22 lost'\n"

// shells have scripts that print what the shell offers at the end of $LINE. zsh completes only in its line editor, so
// it runs on a terminal of its own, where each offer is written to a file.
var shells = map[string]string{
	"bash": `source /usr/share/bash-completion/bash_completion
		source <(pgsqlms completion bash)
		COMP_LINE=$LINE COMP_POINT=${#LINE}
		read -ra COMP_WORDS <<<"$LINE"
		[[ $LINE == *' ' ]] && COMP_WORDS+=('')
		COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
		__start_pgsqlms 2>/dev/null
		echo "${COMPREPLY[*]}"`,
	"fish": `pgsqlms completion fish | source
		complete --do-complete "$LINE" | cut -f1`,
	"zsh": `pgsqlms completion zsh >_pgsqlms
		: >offers
		cat >setup <<-'END'
			fpath=($PWD $fpath); autoload compinit; compinit -u -D
			compadd() {
				if (( ${@[(I)-[ODA]]} )); then builtin compadd "$@"; return; fi
				local -a found; builtin compadd -O found "$@"; print -l -- $found >>offers
			}
			finish() { zle complete-word; print FINI''SHED }
			zle -N finish; bindkey '^I' finish; print REA''DY
		END
		zmodload zsh/zpty
		zpty z zsh -f -i
		zpty -w z 'source ./setup'; zpty -r z seen '*READY*'
		zpty -w -n z "$LINE"$'\t'; zpty -r z seen '*FINISHED*'
		zpty -d z
		sort -u offers`,
}

func TestCompletion(t *testing.T) {
	bin := t.TempDir()
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", bin, "../../cmd/pgsqlms").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NoError(t, os.WriteFile(filepath.Join(bin, "crm_node"), []byte(crmNode), 0o755))
	for shell, script := range shells {
		t.Run(shell, func(t *testing.T) {
			needShell(t, shell)
			for line, want := range map[string]string{
				"pgsqlms s":                "site status switchover",
				"pgsqlms status --":        "--help --output --query-timeout --resource --watch",
				"pgsqlms status --output ": "text json prometheus nagios",
				"pgsqlms check --output ":  "text json",
				"pgsqlms switchover ":      "n1 n2 n22",
				"pgsqlms restart n1 n2":    "n2 n22",
				"pgsqlms explain ":         "n1 n2 n22",
				"pgsqlms config ":          "hba pool set show unset",
				"pgsqlms config set --d":   "--dry-run",
				"pgsqlms status ":          "",
				"pgsqlms keep":             "",
				"pgsqlms mon":              "",
			} {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				cmd := exec.CommandContext(ctx, shell, "-c", script)
				cmd.Dir = t.TempDir()
				cmd.Env = []string{
					"PATH=" + bin + ":/usr/bin:/bin", "HA_SBIN_DIR=" + bin, "HOME=" + cmd.Dir, "TERM=xterm",
					"LINE=" + line,
				}
				out, err := cmd.Output()
				cancel()
				require.NoError(t, err, line)
				require.ElementsMatch(t, strings.Fields(want), strings.Fields(string(out)), line)
			}
		})
	}
}

// needShell skips the test on a machine without the shell.
func needShell(t *testing.T, shell string) {
	t.Helper()
	_, err := exec.LookPath(shell)
	if err == nil && shell == "bash" {
		_, err = os.Stat("/usr/share/bash-completion/bash_completion")
	}
	if err != nil {
		t.Skip(err)
	}
}
