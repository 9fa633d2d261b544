package archive

import "context"

func (ar *Backfiller) PublishArchived(ctx context.Context, last string) error {
	return ar.publishArchived(ctx, last)
}

func (ar *Backfiller) FreeWAL(ctx context.Context) error { return ar.freeWAL(ctx) }
