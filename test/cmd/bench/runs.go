package main

import (
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/test/scenario"
)

// runFigures is one run of the bench: how it was called, and under which conditions it measured.
type runFigures struct {
	Command   string            `json:"command"`
	Begun     time.Time         `json:"begun"`
	Suite     string            `json:"suite"`
	Sync      bool              `json:"synchronous"`
	Published bool              `json:"published"`
	RepairMB  []int             `json:"repair_mb"`
	Machine   machine           `json:"machine"`
	Versions  map[string]string `json:"versions"` // of Debian's packages in the nodes, and of each agent that is a file
	Load      []loadFigure      `json:"load"`
}

// machine is what a run was made on.
type machine struct {
	CPUs     int    `json:"cpus"`
	CPU      string `json:"cpu"`
	MemoryMB int    `json:"memory_mb"`
	Kernel   string `json:"kernel"`
}

// loadFigure is the machine's load in the minute before a cluster came up: much of it is the cluster's that was there
// before, and what is above the others' is somebody else's.
type loadFigure struct {
	Turn  int     `json:"turn"`
	Agent string  `json:"agent"`
	Load  float64 `json:"load"`
}

func thisMachine() machine {
	m := machine{CPUs: runtime.NumCPU(), CPU: "unknown"}
	for _, one := range []struct {
		path, key string
		set       func(string)
	}{
		{"/proc/cpuinfo", "model name", func(text string) { m.CPU = text }},
		{"/proc/meminfo", "MemTotal", func(text string) { _, _ = fmt.Sscan(text, &m.MemoryMB); m.MemoryMB /= 1024 }},
	} {
		text, _ := os.ReadFile(one.path) // what is not told is left out
		for line := range strings.Lines(string(text)) {
			if key, value, _ := strings.Cut(line, ":"); strings.TrimSpace(key) == one.key {
				one.set(strings.TrimSpace(value))
				break
			}
		}
	}
	var name unix.Utsname
	if unix.Uname(&name) == nil {
		m.Kernel = unix.ByteSliceToString(name.Release[:])
	}
	return m
}

// versionOf tells builds of an agent apart: what Go put into the file, and the beginning of the file's sum.
func versionOf(path string) string {
	version := "unknown"
	if info, err := buildinfo.ReadFile(path); err == nil && info.Main.Version != "" {
		version = info.Main.Version
	}
	f, err := os.Open(path)
	if err != nil {
		return version
	}
	defer func() { _ = f.Close() }()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return version
	}
	return fmt.Sprintf("%s, sha256 %x", version, sum.Sum(nil)[:6])
}

// loaded notes the load before a cluster comes up.
func (r *report) loaded(turn int, a agent) {
	figure := loadFigure{Turn: turn, Agent: a.Name}
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return
	}
	if _, err := fmt.Sscan(string(text), &figure.Load); err == nil {
		r.Run.Load = append(r.Run.Load, figure)
	}
}

// versions notes those of the nodes' packages.
func (r *report) versions(packages map[string]string) { maps.Copy(r.Run.Versions, packages) }

// configured notes settings that a system was measured with. Where clusters differ, all values are told.
func (r *report) configured(a agent, settings map[string]string) {
	if r.Settings[a.Name] == nil {
		r.Settings[a.Name] = map[string]string{}
	}
	for name, value := range settings {
		r.Settings[a.Name][name] = either(r.Settings[a.Name][name], value)
	}
}

// either puts another value beside those that are there.
func either(values, value string) string {
	const or = " or "
	if values == "" || value == "" {
		return values + value
	}
	all := strings.Split(values, or)
	for one := range strings.SplitSeq(value, or) {
		if !slices.Contains(all, one) {
			all = append(all, one)
		}
	}
	return strings.Join(all, or)
}

// text tells which command measured, and on what.
func (r runFigures) text() string {
	replication := "asynchronous"
	if r.Sync {
		replication = "synchronous (ANY 1)"
	}
	header := []string{"begun", "nodes", "replication", "CPUs", "memory", "kernel", "load before each turn", "command"}
	cells := []string{r.Begun.Format(time.RFC3339), r.Suite, replication,
		fmt.Sprintf("%d of %s", r.Machine.CPUs, r.Machine.CPU),
		fmt.Sprintf("%d MB", r.Machine.MemoryMB), r.Machine.Kernel, r.loads(), r.Command}
	return "\nMeasured by:\n\n" + scenario.Table(header, [][]string{cells})
}

// loads tells the load before each turn, as the median of the minutes before its clusters came up.
func (r runFigures) loads() string {
	by := map[int][]float64{}
	for _, f := range r.Load {
		by[f.Turn] = append(by[f.Turn], f.Load)
	}
	var texts []string
	for _, turn := range slices.Sorted(maps.Keys(by)) {
		texts = append(texts, fmt.Sprintf("%d: %.1f", turn, summarize(by[turn]).Median))
	}
	return strings.Join(texts, ", ")
}

// versionsText tells what was measured.
func (r *report) versionsText() string {
	versions := r.Run.Versions
	var cells [][]string
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		cells = append(cells, []string{name, versions[name]})
	}
	if len(cells) == 0 {
		return ""
	}
	return "\nVersions:\n\n" + scenario.Table([]string{"of", "version"}, cells)
}
