package archive

import "context"

func (ar *Keeper) PublishArchived(ctx context.Context, last string) error {
	return ar.publishArchived(ctx, last)
}
