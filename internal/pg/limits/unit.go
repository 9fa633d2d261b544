package limits

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/sys/systemd"
)

// Settings are what a unit sets for its processes. The zero value changes nothing.
type Settings struct {
	Unit       string
	OOMScore   *int    // the postmaster's oom_score_adj; nil to leave it as inherited
	ChildScore string  // PG_OOM_ADJUST_VALUE, the score of its children; empty for PostgreSQL's default, 0
	Limits     []Limit // only those that the unit's files name: the others stay as Pacemaker's unit has them
}

// Limit is one resource limit, see setrlimit(2).
type Limit struct {
	Name string // as in NOFILE
	unix.Rlimit
}

// resources are the limits by the name that follows "Limit" in a unit. In lower case, it is the option of prlimit(1).
var resources = map[string]int{
	"AS": unix.RLIMIT_AS, "CORE": unix.RLIMIT_CORE, "CPU": unix.RLIMIT_CPU, "DATA": unix.RLIMIT_DATA,
	"FSIZE": unix.RLIMIT_FSIZE, "LOCKS": unix.RLIMIT_LOCKS, "MEMLOCK": unix.RLIMIT_MEMLOCK,
	"MSGQUEUE": unix.RLIMIT_MSGQUEUE, "NICE": unix.RLIMIT_NICE, "NOFILE": unix.RLIMIT_NOFILE,
	"NPROC": unix.RLIMIT_NPROC, "RSS": unix.RLIMIT_RSS, "RTPRIO": unix.RLIMIT_RTPRIO, "RTTIME": unix.RLIMIT_RTTIME,
	"SIGPENDING": unix.RLIMIT_SIGPENDING, "STACK": unix.RLIMIT_STACK,
}

// protected is the score for a unit whose own file cannot be seen: it is masked, or systemd does not answer.
// PostgreSQL's manual recommends this value, and the units for Enterprise Linux have it.
const protected = -1000

// systemdWait limits the query, which delays every launch, also the one in a switchover.
const systemdWait = time.Second

// OfInstance returns the settings of the unit that would run an instance of that major version. places are its options
// and directories, which may contain Debian's name for it. Without systemd or such a unit, nothing is set. The result
// is usable after an error, too.
func OfInstance(ctx context.Context, major int, places ...string) (Settings, error) {
	if !systemd.Booted() {
		return Settings{}, nil
	}
	units := []string{fmt.Sprintf("postgresql-%d.service", major), "postgresql.service"}
	if _, err := os.Stat(systemd.DebianConfigs); err == nil {
		units = slices.Insert(units, 1,
			fmt.Sprintf("postgresql@%d-%s.service", major, systemd.DebianInstance(major, places...)))
	}
	return ofFirstUnit(ctx, systemd.System, units)
}

// ofFirstUnit returns the settings of the first of the units that exists.
func ofFirstUnit(ctx context.Context, systemctl systemd.Systemctl, units []string) (Settings, error) {
	ctx, cancel := context.WithTimeout(ctx, systemdWait)
	defer cancel()
	properties := []string{"LoadState", "FragmentPath", "DropInPaths", "OOMScoreAdjust", "Environment"}
	for name := range resources {
		properties = append(properties, "Limit"+name, "Limit"+name+"Soft")
	}
	all, err := systemctl.Show(ctx, units, properties...)
	if err != nil {
		return Settings{OOMScore: new(protected)}, fmt.Errorf("its unit cannot be read: %w", err)
	}
	for _, unit := range all {
		if unit["LoadState"] != "not-found" {
			return settingsOf(unit)
		}
	}
	return Settings{}, nil
}

func settingsOf(unit systemd.Properties) (Settings, error) {
	s := Settings{Unit: unit["Id"]}
	named, err := unit.Assigned()
	if score, err := strconv.Atoi(unit["OOMScoreAdjust"]); err == nil && slices.Contains(named, "OOMScoreAdjust") {
		s.OOMScore = &score
	} else if unit["LoadState"] != "loaded" {
		s.OOMScore = new(protected)
	}
	for _, entry := range unit.List("Environment") {
		if value, found := strings.CutPrefix(entry, childScoreVariable+"="); found {
			s.ChildScore = value
		}
	}
	for _, key := range named {
		name, isLimit := strings.CutPrefix(key, "Limit")
		soft, hasSoft := parseLimit(unit[key+"Soft"])
		hard, hasHard := parseLimit(unit[key])
		if isLimit && hasSoft && hasHard {
			s.Limits = append(s.Limits, Limit{name, unix.Rlimit{Cur: soft, Max: hard}})
		}
	}
	return s, err
}

func parseLimit(text string) (n uint64, ok bool) {
	if text == "infinity" {
		return unix.RLIM_INFINITY, true
	}
	n, err := strconv.ParseUint(text, 10, 64)
	return n, err == nil
}
