package datadir

import (
	"context"
	"fmt"
)

// Fix is a correction of PostgreSQL that the agent makes up for in earlier releases. It has the first minor release for
// each major version that has got the correction afterwards. Later major versions have it, and earlier ones lack it.
type Fix map[int]int

var (
	// CutRecordFix makes a standby return to the beginning of a record that is cut within a segment ("Fix header check
	// for continuation records where standbys could be stuck").
	CutRecordFix = Fix{13: 19, 14: 16, 15: 11, 16: 7, 17: 3}

	// EarlyCommitFix makes commits wait for standbys even before the checkpointer of a new server has begun its work
	// ("Fix race with synchronous_standby_names at startup").
	EarlyCommitFix = Fix{13: 21, 14: 18, 15: 13, 16: 9, 17: 5}
)

// firstMajorWithFixes is the first major version that was released with each Fix.
const firstMajorWithFixes = 18

// IsIn reports whether a version such as "15.6 (Debian ...)" has the correction.
func (f Fix) IsIn(version string) bool {
	major := Major(version)
	first, corrected := f[major]
	if !corrected {
		return major >= firstMajorWithFixes
	}
	var minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return err == nil && minor >= first
}

// FirstRelease returns the first release with the correction that has the same major version, as in "15.13".
func (f Fix) FirstRelease(version string) (release string, exists bool) {
	major := Major(version)
	minor, exists := f[major]
	return fmt.Sprintf("%d.%d", major, minor), exists
}

// HasFix reports whether the installed programs are known to have a correction.
func (d *Dir) HasFix(ctx context.Context, f Fix) bool {
	if major, _ := d.Version(); major >= firstMajorWithFixes {
		return true
	}
	version, _ := d.InstalledVersion(ctx)
	return f.IsIn(version)
}
