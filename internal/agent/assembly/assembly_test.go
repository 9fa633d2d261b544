package assembly_test

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
)

// The compiler notices neither a field that Wire leaves out, nor a part that is handed over before it is built.
func TestEveryPartHasAllThatItDependsOn(t *testing.T) {
	example, _ := agenttest.New(nil)
	a := assembly.Parts{
		Env: example.Env, Open: example.Open, Disk: example.Disk, Program: "1.0", Journal: &action.Journal{},
	}
	a.Assemble()
	parts := reflect.ValueOf(&a).Elem()
	for _, part := range parts.Fields() {
		if part.Kind() != reflect.Pointer || !assert.False(t, part.IsNil(), "%s", part.Type()) {
			continue
		}
		for i := range part.Elem().NumField() {
			field := part.Type().Elem().Field(i)
			assert.False(t, field.IsExported() && part.Elem().Field(i).IsZero(), "%s lacks %s", part.Type(), field.Name)
		}
	}
}
