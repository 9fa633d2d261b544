package reason

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/remote"
)

func TestAnExitReasonNamesItsResourceAndNode(t *testing.T) {
	req := ocf.ParseRequest(nil, []string{"OCF_RESOURCE_INSTANCE=two", "OCF_RESKEY_CRM_meta_on_node=n3"}, time.Now())
	for _, r := range All() {
		assert.NotRegexp(t, `RESOURCE|NODE|CLONE`, req.Explain(r.With()), r.Name)
	}
	assert.Regexp(t, `my NODE.*--cleanup -r two --node n3`, req.Explain(StorageStillHangs.With("my NODE")))
}

func TestARemedyNamesTheHostThatAnswers(t *testing.T) {
	server := remote.Server{Address: "[2001:db8::1]:5432"}
	assert.Contains(t, PrimaryAnswers.With(server.Address).Naming("HOST", server.Host()).Help, "follow 2001:db8::1. ")
}
