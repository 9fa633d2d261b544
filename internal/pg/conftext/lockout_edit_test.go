package conftext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAnEditOfTheManagedBlockKeepsTheLockOuts(t *testing.T) {
	const lockOut, rule = `host replication,replication,all "r" 192.0.2.9/32 reject`, "host shop shop all md5"
	text, err := WithManagedRules("local all all peer\n", []string{rule, lockOut})
	require.NoError(t, err)
	_, isEdited := EditedManagedRules(text, []string{rule, lockOut})
	assert.False(t, isEdited)

	rules, isEdited := EditedManagedRules(strings.Replace(text, rule+"\n", "", 1), []string{rule, lockOut})
	assert.True(t, isEdited)
	assert.Equal(t, []string{lockOut}, rules)
}
