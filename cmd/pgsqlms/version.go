package main

import "runtime/debug"

// packaged is the package's version. It is set by the linker when a package is built.
var packaged string

// version returns the package's version, or else the module's: a tag, or a pseudo-version that names the commit.
func version() string {
	if packaged != "" {
		return packaged
	}
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" {
		return "(devel)"
	}
	return info.Main.Version
}
