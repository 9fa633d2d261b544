package leftover

import (
	"context"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/ocf"
)

// ResumeTimeout is how long ResumePools tries a pool that does not answer.
const ResumeTimeout = 10 * time.Minute

// ResumePools is the background process that resumes the stored pools for a command that could not.
func (f *Finder) ResumePools(ctx context.Context) (ocf.ExitCode, error) {
	cib, err := f.CRM.CIB(ctx)
	var conninfos []string
	if err == nil {
		conninfos, err = cib.Pools(f.Req.Instance)
	}
	if err == nil {
		err = parallel.Each(conninfos, func(conninfo string) error { return f.Host.ResumePool(ctx, conninfo) })
	}
	if err != nil {
		f.Log.Warnf("a pool may still be paused: %v", err)
	}
	return ocf.Success, nil
}
