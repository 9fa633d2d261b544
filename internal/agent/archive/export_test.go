package archive

import "context"

func (ar *Backfiller) PublishArchived(ctx context.Context, last string) error {
	return ar.publishArchived(ctx, last)
}
