package leftover

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pool"
)

// ResumeTimeout is how long ResumePools tries a pool that does not answer.
const ResumeTimeout = 10 * time.Minute

// ResumePools is the background process that resumes the stored pools for a command that could not.
func (f *Finder) ResumePools(ctx context.Context, environ []string) (ocf.ExitCode, error) {
	cib, err := f.CRM.CIB(ctx)
	var conninfos []string
	if err == nil {
		conninfos, err = cib.Pools(f.Req.Instance)
	}
	if err == nil {
		err = parallel.Each(conninfos, func(conninfo string) error { return resume(ctx, conninfo, environ) })
	}
	if err != nil {
		f.Log.Warnf("a pool may still be paused (pgsqlms config pool show): %v", err)
	}
	return ocf.Success, nil
}

func resume(ctx context.Context, conninfo string, environ []string) error {
	p, err := pool.New(conninfo, environ)
	if err != nil {
		return err
	}
	if err := p.Resume(ctx); err != nil {
		return fmt.Errorf("%s: %w", p, err)
	}
	return nil
}
