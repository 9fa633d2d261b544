package httpserver

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestARequestNamesItsResource(t *testing.T) {
	all := map[string]Source{"one": local(t, primaryNode()), "two": local(t, standbyNode())}
	h := handlerOf(nil)
	h.Resource, h.Sources = "one", func(_ context.Context, name string) (Source, error) {
		if all[name] == nil {
			return nil, errors.New("no such resource")
		}
		return all[name], nil
	}
	for target, want := range map[string]int{
		"/primary": 200, "/primary?resource=one": 200, "/primary?resource=two": 503,
		"/replica?lag=1MB&resource=two": 200, "/metrics?resource=two": 200,
		"/primary?resource=three": 503, "/metrics?resource=three": 503, "/metrics?resource=%zz": 400,
		"/primary?resource=": 400, "/primary?resource=one&resource=two": 400,
	} {
		code, _, _ := ask(t, h, "GET "+target+" HTTP/1.0\r\n\r\n")
		require.Equal(t, want, code, target)
	}
}
