package faults

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/lab"
)

// A cluster that does not come up is an error at once, and is not tried again.
func TestAClusterThatDoesNotComeUp(t *testing.T) {
	slow, made := errors.New("not ready after 120 s"), 0
	s := &stand{config: lab.Config{Name: "x"}, say: func(string) {}}
	s.make = func(_ context.Context, config lab.Config, _ func(string)) (*lab.Lab, error) {
		assert.True(t, config.Sync)
		made++
		return nil, slow
	}
	assert.ErrorIs(t, s.up(t.Context(), Sync), slow)
	assert.Equal(t, 1, made)
	assert.Nil(t, s.lab)
}
