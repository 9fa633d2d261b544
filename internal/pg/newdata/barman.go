package newdata

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/text/shell"
)

// barman is a Barman server, reached by ssh as barman-wal-restore does.
type barman struct {
	user, host, port string
	config           string // path of the configuration file on the Barman host
	server           string
}

// BarmanServer returns Barman's name for the instance, if a restore_command has it.
func BarmanServer(restoreCommand string) string {
	b, _ := BackupOf(restoreCommand)
	tool, _ := b.tool.(barman)
	return tool.server
}

// walRestoreOption is a command-line option of barman-wal-restore.
type walRestoreOption struct {
	long, short string
	hasValue    bool
}

// walRestoreOptions are those of Barman 3.17 (parse_arguments in clients/walrestore.py).
var walRestoreOptions = []walRestoreOption{
	{"--user", "-U", true}, {"--port", "", true}, {"--config", "-c", true}, {"--sleep", "-s", true},
	{"--parallel", "-p", true}, {"--spool-dir", "", true}, {"--partial", "-P", false}, {"--gzip", "-z", false},
	{"--bzip2", "-j", false}, {"--keep-compression", "", false}, {"--test", "-t", false},
}

// readBarman reads the arguments of barman-wal-restore.
func readBarman(words []string) (barman, error) {
	line := walRestoreLine{rest: words, values: map[string]string{"--user": "barman"}}
	for len(line.rest) > 0 {
		if err := line.step(); err != nil {
			return barman{}, fmt.Errorf("%w: barman-wal-restore: %w", ErrNoBackup, err)
		}
	}
	if len(line.places) != 4 {
		return barman{},
			fmt.Errorf("%w: barman-wal-restore has %d arguments beside its options, expected the host, the server, "+
				"%%f and %%p", ErrNoBackup, len(line.places))
	}
	return barman{user: line.values["--user"], port: line.values["--port"], config: line.values["--config"],
		host: line.places[0], server: line.places[1]}, nil
}

// walRestoreLine parses barman-wal-restore's arguments like Python's argparse: long options may be abbreviated, and
// short ones combined.
type walRestoreLine struct {
	rest   []string
	values map[string]string // by the long names
	places []string
}

func (l *walRestoreLine) step() error {
	word := l.rest[0]
	l.rest = l.rest[1:]
	switch {
	case word == "--":
		l.places, l.rest = append(l.places, l.rest...), nil
	case strings.HasPrefix(word, "--"):
		name, value, given := strings.Cut(word, "=")
		found := slices.DeleteFunc(slices.Clone(walRestoreOptions), func(o walRestoreOption) bool {
			return !strings.HasPrefix(o.long, name)
		})
		if len(found) != 1 {
			return fmt.Errorf("option %q is not known", name)
		}
		return l.take(found[0], value, given)
	case len(word) > 1 && word[0] == '-':
		return l.short(word[:2], word[2:])
	default:
		l.places = append(l.places, word)
	}
	return nil
}

// short parses a one-letter option. The rest of the word is its value, or more options.
func (l *walRestoreLine) short(name, more string) error {
	n := slices.IndexFunc(walRestoreOptions, func(o walRestoreOption) bool { return o.short == name })
	switch {
	case n < 0:
		return fmt.Errorf("option %q is not known", name)
	case !walRestoreOptions[n].hasValue && more != "":
		return l.short("-"+more[:1], more[1:])
	}
	return l.take(walRestoreOptions[n], strings.TrimPrefix(more, "="), more != "")
}

// take notes an option's value, which is the next word unless it was given.
func (l *walRestoreLine) take(o walRestoreOption, value string, given bool) error {
	if o.hasValue && !given {
		if len(l.rest) == 0 {
			return fmt.Errorf("option %s has no value", o.long)
		}
		value, l.rest = l.rest[0], l.rest[1:]
	}
	l.values[o.long] = value
	return nil
}

// ssh returns the ssh arguments that run a Barman command.
func (b barman) ssh(words ...string) []string {
	args := []string{"-o", "BatchMode=yes"}
	if b.port != "" {
		args = append(args, "-p", b.port)
	}
	line := "barman "
	if file, inHome := strings.CutPrefix(b.config, "~/"); inHome { // barman-wal-restore leaves it to the shell there
		line += "--config ~/" + shell.Exact(file) + " "
	} else if b.config != "" {
		line += shell.Exact("--config", b.config) + " "
	}
	return append(args, b.user+"@"+b.host, line+shell.Exact(words...))
}

// lastBackup returns no system where Barman shows no system_id (JsonOutputWriter.result_show_backup in output.py).
func (b barman) lastBackup(ask runFunc) (system string, err error) {
	text, err := ask(b.ssh("--format", "json", "show-backup", b.server, "latest"))
	if err != nil { // with JSON, the error is no line that a message could quote
		_, asText := ask(b.ssh("show-backup", b.server, "latest"))
		return "", cmp.Or(asText, err)
	}
	var servers map[string]struct {
		System string `json:"system_id"`
	}
	_ = json.Unmarshal([]byte(text), &servers) // it goes on after a member of another type, such as _WARNING
	return servers[b.server].System, nil
}

// delta derives support for delta restore from Barman's version. 3.15 rejects a directory that is not empty, and later
// versions do so without --delta-restore (BackupManager.recover in backup.py).
func (b barman) delta(ask runFunc) (deltaRestore, error) {
	text, err := ask(b.ssh("--version"))
	if err != nil {
		return deltaRestore{}, err
	}
	for line := range strings.Lines(text) { // a login script may have written the first ones
		version := make([]int, 2)
		if _, err := fmt.Sscanf(line, "%d.%d", &version[0], &version[1]); err != nil {
			continue
		}
		order := slices.Compare(version, []int{3, 15})
		return deltaRestore{possible: order != 0, byOption: order > 0}, nil
	}
	return deltaRestore{}, nil
}

// restoreArgs returns the ssh arguments that make the Barman host copy the latest backup to this node, as the system
// user.
func (b barman) restoreArgs(to restoreTarget) []string {
	words := []string{"recover", "--get-wal"}
	if to.delta.byOption {
		words = append(words, "--delta-restore")
	}
	words = append(words, "--remote-ssh-command", shell.Exact("ssh", to.user+"@"+to.node), b.server, "latest", to.dir)
	// With a terminal, the remote side notices when we are gone and stops copying.
	return append([]string{"-tt"}, b.ssh(words...)...)
}
