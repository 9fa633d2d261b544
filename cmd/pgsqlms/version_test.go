package main

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestABuildWithoutMakeHasTheNumber(t *testing.T) {
	plain := numberWithCommit(nil)
	assert.Regexp(t, `^\d+\.\d+\.\d+(~rc\d+)?$`, plain, "a form that dpkg and rpm accept")
	assert.Contains(t, version(), plain)
	for modified, suffix := range map[string]string{"false": "+g0123abcd", "true": "+g0123abcd.dirty"} {
		settings := []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123abcdef"}, {Key: "vcs.modified", Value: modified},
		}
		assert.Equal(t, plain+suffix, numberWithCommit(settings))
	}
}
