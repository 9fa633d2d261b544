package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/sys/runner"
)

// Pacemaker is the service in which the agent, and every postmaster that it launches, runs.
const Pacemaker = "pacemaker.service"

// Corosync is the service of the cluster's messaging layer.
const Corosync = "corosync.service"

// CorosyncDelayFile is the drop-in by which init and join delay the start of Corosync.
const CorosyncDelayFile = "/etc/systemd/system/" + Corosync + ".d/pgsqlms.conf"

// Booted reports whether systemd runs here, see sd_booted(3).
func Booted() bool { return BootedBelow("") }

// BootedBelow is Booted for a machine whose files are below the directory root.
func BootedBelow(root string) bool {
	_, err := os.Stat(root + "/run/systemd/system")
	return err == nil
}

// Systemctl is the path of the program by which systemd is asked.
type Systemctl string

// System is this machine's systemctl.
const System Systemctl = "/usr/bin/systemctl"

// Properties are a unit's properties by name, as systemctl show prints them.
type Properties map[string]string

// Show returns the named properties of each unit, in the order of units. A unit that does not exist has the defaults,
// and LoadState=not-found.
func (s Systemctl) Show(ctx context.Context, units []string, properties ...string) ([]Properties, error) {
	args := slices.Concat([]string{"show", "--property=Id," + strings.Join(properties, ","), "--"}, units)
	result, err := runner.Run(ctx, runner.Cmd{Path: string(s), Args: args})
	if err != nil {
		return nil, err
	}
	if result.Code != 0 {
		return nil,
			fmt.Errorf("systemctl show ended with exit code %d: %s", result.Code, runner.FirstLine(result.Stderr))
	}
	var found []Properties
	for block := range strings.SplitSeq(result.Stdout, "\n\n") {
		one := Properties{}
		for line := range strings.SplitSeq(block, "\n") {
			name, value, _ := strings.Cut(line, "=")
			one[name] = value
		}
		if one["Id"] != "" {
			found = append(found, one)
		}
	}
	if len(found) != len(units) {
		return nil, fmt.Errorf("systemctl show described %d units, expected %d", len(found), len(units))
	}
	return found, nil
}

// List returns the items of a property that is a list. systemctl puts an item with a space or a backslash in double
// quotes.
func (p Properties) List(name string) (items []string) {
	for rest := strings.TrimSpace(p[name]); rest != ""; rest = strings.TrimSpace(rest) {
		item, after, _ := strings.Cut(rest, " ")
		if quoted, err := strconv.QuotedPrefix(rest); err == nil && rest[0] == '"' {
			item, _ = strconv.Unquote(quoted)
			after = rest[len(quoted):]
		}
		items, rest = append(items, item), after
	}
	return items
}

// Assigned returns the sorted names of the settings that the unit's file and its drop-ins assign. systemctl does not
// tell these from defaults. It needs the properties FragmentPath and DropInPaths, and skips a file that it cannot read.
func (p Properties) Assigned() (names []string, err error) {
	err = p.eachSetting(func(_, name, _ string) { names = append(names, name) })
	slices.Sort(names)
	return slices.Compact(names), err
}

// eachSetting calls do for each line of the unit's files that assigns a setting.
func (p Properties) eachSetting(do func(path, name, value string)) (err error) {
	for _, path := range append(p.List("DropInPaths"), p["FragmentPath"]) {
		if path == "" {
			continue
		}
		text, readErr := os.ReadFile(path)
		err = cmp.Or(err, readErr)
		for line := range strings.Lines(string(text)) {
			if name, value, assigns := strings.Cut(line, "="); assigns && !strings.ContainsAny(name, "#;") {
				do(path, strings.TrimSpace(name), strings.TrimSpace(value))
			}
		}
	}
	return err
}

// Sleeps is how long a service waits before its start.
type Sleeps struct {
	Own, Others time.Duration // by pgsqlms's file, and by the administrator's
	Unreadable  bool          // the administrator has a command with sleep that is no plain "sleep N"
}

// Needed returns how long pgsqlms's file has to wait for a delay in all. An unreadable command is trusted to do that.
func (s Sleeps) Needed(delay time.Duration) time.Duration {
	if s.Unreadable {
		return 0
	}
	return max(0, delay-s.Others)
}

// Sleeps adds up the commands with sleep that run before a service starts. ownFile is the path of pgsqlms's drop-in.
func (s Systemctl) Sleeps(ctx context.Context, unit, ownFile string) (found Sleeps, _ error) {
	shown, err := s.Show(ctx, []string{unit}, "DropInPaths", "FragmentPath")
	if err != nil {
		return found, err
	}
	err = shown[0].eachSetting(func(path, name, value string) {
		if name != "ExecStartPre" || !strings.Contains(value, "sleep ") {
			return
		}
		if length, plain := plainSleep(value); path == ownFile {
			found.Own += length
		} else {
			found.Others, found.Unreadable = found.Others+length, found.Unreadable || !plain
		}
	})
	if errors.Is(err, fs.ErrNotExist) { // deleted since systemd has read it
		err = nil
	}
	return found, err
}

// plainSleep reads a command such as "/bin/sleep 30" or "-sleep 1m".
func plainSleep(command string) (_ time.Duration, plain bool) {
	program, length, _ := strings.Cut(strings.TrimLeft(command, "-+!:"), " ")
	if length = strings.TrimSpace(length); strings.TrimRight(length, "smh") == length {
		length += "s"
	}
	d, err := time.ParseDuration(length)
	if err != nil || filepath.Base(program) != "sleep" {
		return 0, false
	}
	return d, true
}

// Delay returns the command by which a service waits before its start.
func Delay(d time.Duration) string { return fmt.Sprintf("/bin/sleep %g", d.Seconds()) }
