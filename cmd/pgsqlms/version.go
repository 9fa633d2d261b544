package main

import (
	_ "embed" // for the file VERSION
	"fmt"
	"runtime/debug"
	"strings"
)

// number is the version number of this source tree. tools/version.sh reads the same file.
//
//go:embed VERSION
var number string

// packaged is what tools/version.sh prints. The Makefile sets it through the linker.
var packaged string

// version returns the version that the Makefile has set, or else that of a plain "go build".
//
// The number is in a file, because a clone may lack tags, and an archive has no git. Later commits add their count,
// which makes a later package an upgrade, and their hash, which tells builds apart.
func version() string {
	if packaged != "" {
		return packaged
	}
	var settings []debug.BuildSetting
	if info, ok := debug.ReadBuildInfo(); ok {
		settings = info.Settings
	}
	return numberWithCommit(settings)
}

// numberWithCommit appends the commit to the number, if Go has recorded one.
func numberWithCommit(settings []debug.BuildSetting) string {
	var commit, dirty string
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			commit = fmt.Sprintf("+g%.8s", s.Value)
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = ".dirty"
		}
	}
	return strings.TrimSpace(number) + commit + dirty
}
