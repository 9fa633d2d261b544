// Package parameters reads the resource's parameters, for the agent and for the commands alike.
package parameters

import (
	"cmp"
	"path/filepath"
	"slices"

	"pgsqlms/metadata"
)

// Parameters are the resource's parameters, parsed. Wrong.Meanwhile says what stands for an invalid value.
type Parameters struct {
	SystemUser string
	BinDir     string
	PGData     string
	DataDir    string
	Host       string
	Port       int
	Template   string
	StartOpts  string
	MaxLag     uint64
	SyncGuard  bool
	AfterCrash string // a value of the parameter after_crash
	// a value of the parameter sync, or SyncUnknown; empty if it is false
	Sync           string
	SyncStandbys   string
	Repair         string // a value of the parameter repair
	RepairAttempts int
	RepairKeep     int
	RepairInPlace  bool
	CloneMaxRate   uint64 // in bytes per second; 0 for no limit
	Slots          bool
	PermanentSlots []string
	SyncOutsiders  []string // application names
	Settings       string   // as settings.Parse reads it
	RemotePrimary  string   // the hosts of the site that this cluster follows; empty if there is none
	Wrong          []Wrong

	LogicalFailover     bool
	LogicalFailoverSet  bool // it is true by the administrator's choice, and not by default
	PauseRestoreCommand bool
}

// SyncUnknown stands for an invalid value of the parameter sync. That differs from "not set", because it may have been
// strict or prefer before.
const SyncUnknown = "unknown"

// Read parses the parameters from values. An empty value counts as not set, as it does in the shell agents.
func Read(values func(name string) string) Parameters {
	get := func(name string) string { return cmp.Or(values(name), metadata.Default(name)) }
	p := Parameters{
		SystemUser:   get(metadata.SystemUser),
		BinDir:       get(metadata.BinDir),
		PGData:       get(metadata.PGData),
		DataDir:      get(metadata.DataDir),
		Host:         get(metadata.PGHost),
		Template:     get(metadata.RecoveryTemplate),
		SyncStandbys: get(metadata.SyncStandbys),
		StartOpts:    get(metadata.StartOpts),
		Settings:     get(metadata.Settings),
	}
	p.RemotePrimary = get(metadata.RemotePrimary)
	if p.DataDir == "" {
		p.DataDir = p.PGData
	}
	if p.Template == "" {
		p.Template = filepath.Join(p.PGData, "recovery.conf.pcmk")
	}
	p.checkPaths()
	p.readPort(get(metadata.PGPort))
	p.MaxLag = p.limit(metadata.MaxLag, get(metadata.MaxLag), Size)
	p.SyncGuard = p.flag(metadata.SyncGuard, get(metadata.SyncGuard))
	p.AfterCrash = p.choice(metadata.AfterCrash, get(metadata.AfterCrash), metadata.AfterCrashAuto,
		metadata.AfterCrashRecover, metadata.AfterCrashFailover)
	p.readSync(get(metadata.Sync))
	p.Repair = p.mode(metadata.Repair, get(metadata.Repair), metadata.RepairOff, metadata.RepairRewind,
		metadata.RepairCopy, metadata.RepairAuto)
	p.RepairAttempts = p.count(metadata.RepairAttempts, get(metadata.RepairAttempts))
	p.RepairKeep = p.count(metadata.RepairKeep, get(metadata.RepairKeep))
	p.RepairInPlace = p.flag(metadata.RepairInPlace, get(metadata.RepairInPlace)) && !p.IsWrong(metadata.RepairInPlace)
	p.CloneMaxRate = p.limit(metadata.CloneMaxRate, get(metadata.CloneMaxRate), Rate)
	p.Slots = p.flag(metadata.Slots, get(metadata.Slots))
	p.PermanentSlots = p.names(metadata.PermanentSlots, get(metadata.PermanentSlots), isPermanentSlot)
	p.SyncOutsiders = p.names(metadata.SyncOutsiders, get(metadata.SyncOutsiders), isOutsider)
	p.LogicalFailover = p.flag(metadata.LogicalFailover, get(metadata.LogicalFailover))
	p.LogicalFailoverSet, _ = Boolean(values(metadata.LogicalFailover))
	p.PauseRestoreCommand = p.flag(metadata.PauseRestoreCommand, get(metadata.PauseRestoreCommand))
	return p
}

// ManagesList reports whether this value of the parameter sync may have the agent manage synchronous_standby_names.
func ManagesList(sync string) bool {
	var p Parameters
	p.readSync(cmp.Or(sync, metadata.SyncAuto))
	return p.Sync != ""
}

func (p *Parameters) readSync(value string) {
	p.Sync = p.mode(metadata.Sync, value, "", metadata.SyncStrict, metadata.SyncPrefer, metadata.SyncAuto)
	if p.IsWrong(metadata.Sync) {
		p.Sync = SyncUnknown
	}
}

// IsWrong reports whether a parameter's value cannot be used.
func (p *Parameters) IsWrong(name string) bool {
	return slices.ContainsFunc(p.Wrong, func(w Wrong) bool { return w.Name == name })
}

func (p *Parameters) wrong(name, value string) { p.Wrong = append(p.Wrong, Wrong{name, value}) }

func (p *Parameters) checkPaths() {
	for _, w := range []Wrong{
		{metadata.BinDir, p.BinDir}, {metadata.PGData, p.PGData}, {metadata.DataDir, p.DataDir},
		{metadata.RecoveryTemplate, p.Template},
	} {
		if !filepath.IsAbs(w.Value) {
			p.wrong(w.Name, w.Value)
		}
	}
}

func (p *Parameters) readPort(value string) {
	port, ok := number(value, 16)
	if !ok || port == 0 {
		p.wrong(metadata.PGPort, value)
		port = 5432
	}
	p.Port = int(port)
}

// limit parses a limit in bytes. An invalid value is noted, and replaced by 0, which is no limit.
func (p *Parameters) limit(name, value string, parse func(string) (uint64, bool)) uint64 {
	bytes, ok := parse(value)
	if !ok {
		p.wrong(name, value)
		return 0
	}
	return bytes
}

// flag parses a boolean. An invalid value is noted, and replaced by the parameter's default.
func (p *Parameters) flag(name, value string) bool {
	is, ok := Boolean(value)
	if !ok {
		p.wrong(name, value)
		is, _ = Boolean(metadata.Default(name))
	}
	return is
}

// choice parses a value that must be one of several. An invalid value is noted, and replaced by the first of them.
func (p *Parameters) choice(name, value string, of ...string) string {
	if !slices.Contains(of, word(value)) {
		p.wrong(name, value)
		return of[0]
	}
	return word(value)
}

// mode is like choice, but also accepts a boolean: false means off, and true means cautious.
func (p *Parameters) mode(name, value, off, cautious string, others ...string) string {
	switch is, ok := Boolean(value); {
	case is:
		return cautious
	case ok || word(value) == "none":
		return off
	}
	return p.choice(name, value, append([]string{off, cautious}, others...)...)
}

// count parses a positive integer. An invalid value is noted, and replaced by the parameter's default.
func (p *Parameters) count(name, value string) int {
	n, ok := number(value, 31)
	if !ok || n == 0 {
		p.wrong(name, value)
		n, _ = number(metadata.Default(name), 31)
	}
	return int(n)
}
