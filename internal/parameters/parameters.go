// Package parameters reads the resource's parameters, for the agent and for the commands alike.
package parameters

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"

	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// Parameters are the resource's. A value that is wrong is replaced by its default, a path excepted.
type Parameters struct {
	SystemUser     string
	BinDir         string
	PGData         string
	DataDir        string
	Host           string
	Port           int
	Template       string
	StartOpts      string
	MaxLag         uint64
	SyncGuard      bool
	AfterCrash     string // a value of the parameter after_crash
	Sync           string // a value of the parameter sync; empty where PostgreSQL's setting is not the agent's
	SyncStandbys   string
	Repair         string // a value of the parameter repair
	RepairAttempts int
	RepairKeep     int
	Slots          bool
	Wrong          []Wrong
}

// Wrong is a parameter whose value cannot be used.
type Wrong struct{ Name, Value string }

// Read reads them from values, in which a parameter that is set to nothing counts as not set, as it
// does in the shell agents.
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
	}
	if p.DataDir == "" {
		p.DataDir = p.PGData
	}
	if p.Template == "" {
		p.Template = filepath.Join(p.PGData, "recovery.conf.pcmk")
	}
	p.checkPaths()
	p.readPort(get(metadata.PGPort))
	p.readMaxLag(get(metadata.MaxLag))
	p.readGuard(get(metadata.SyncGuard))
	p.AfterCrash = p.choice(metadata.AfterCrash, get(metadata.AfterCrash), metadata.AfterCrashAuto, metadata.AfterCrashRecover, metadata.AfterCrashFailover)
	p.Sync = p.choice(metadata.Sync, get(metadata.Sync), "", metadata.SyncStrict, metadata.SyncPrefer)
	p.Repair = p.choice(metadata.Repair, get(metadata.Repair), metadata.RepairOff, metadata.RepairRewind, metadata.RepairCopy)
	p.RepairAttempts = p.count(metadata.RepairAttempts, get(metadata.RepairAttempts))
	p.RepairKeep = p.count(metadata.RepairKeep, get(metadata.RepairKeep))
	p.readSlots(get(metadata.Slots))
	return p
}

// IsWrong says whether a parameter's value cannot be used.
func (p *Parameters) IsWrong(name string) bool {
	return slices.ContainsFunc(p.Wrong, func(w Wrong) bool { return w.Name == name })
}

func (p *Parameters) wrong(name, value string) { p.Wrong = append(p.Wrong, Wrong{name, value}) }

func (p *Parameters) checkPaths() {
	for _, w := range []Wrong{
		{metadata.BinDir, p.BinDir}, {metadata.PGData, p.PGData}, {metadata.DataDir, p.DataDir}, {metadata.RecoveryTemplate, p.Template},
	} {
		if !filepath.IsAbs(w.Value) {
			p.wrong(w.Name, w.Value)
		}
	}
}

func (p *Parameters) readPort(value string) {
	port, err := strconv.ParseUint(value, 10, 16)
	if err != nil || port == 0 {
		p.wrong(metadata.PGPort, value)
		port = 5432
	}
	p.Port = int(port)
}

// Only digits: no sign, no exponent, no unit, no "nan".
func (p *Parameters) readMaxLag(value string) {
	lag, err := strconv.ParseUint(value, 10, 63)
	if err != nil {
		p.wrong(metadata.MaxLag, value)
		lag = 0
	}
	p.MaxLag = lag
}

// What is no boolean leaves the guard on.
func (p *Parameters) readGuard(value string) {
	p.SyncGuard = !ocf.IsFalse(value)
	if p.SyncGuard && !ocf.IsTrue(value) {
		p.wrong(metadata.SyncGuard, value)
	}
}

// choice is a value that is one of several, or else the first of them.
func (p *Parameters) choice(name, value string, of ...string) string {
	if !slices.Contains(of, value) {
		p.wrong(name, value)
		return of[0]
	}
	return value
}

// count is a whole number from 1 on, or else the parameter's default.
func (p *Parameters) count(name, value string) int {
	n, err := strconv.ParseUint(value, 10, 31)
	if err != nil || n == 0 {
		p.wrong(name, value)
		n, _ = strconv.ParseUint(metadata.Default(name), 10, 31)
	}
	return int(n)
}

// What is no boolean makes no slots.
func (p *Parameters) readSlots(value string) {
	p.Slots = ocf.IsTrue(value)
	if !p.Slots && !ocf.IsFalse(value) {
		p.wrong(metadata.Slots, value)
	}
}
