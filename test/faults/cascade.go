package faults

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/test/lab"
)

// Variants of F46: what the cascading standby does during the promotion.
const (
	cascadeHangs   = "it hears nothing for the first seconds"
	cascadeStreams = "it goes on streaming"
)

// cascadeAmidstWAL promotes a node with a WAL sender whose flush position lies past the fork. On a primary, that
// position would confirm the next megabytes of the new timeline.
func cascadeAmidstWAL() Fault {
	return Fault{
		ID:    "F46",
		Title: "the primary's node destroyed within a large record, while a standby cascades from the next primary",
		Must:  "no WAL sender of the old timeline confirms a commit of the new one",
		Modes: []Mode{Sync}, Variants: []string{cascadeHangs, cascadeStreams}, Needs: Shape{Nodes: 4},
		Fits: func(s Shape, _ string) bool { return !s.pair() && !s.Manual }, // which has its own primary_conninfo
		Play: func(ctx context.Context, p *Play) error {
			next, far, other := p.Standbys[0], p.Standbys[1], p.Standbys[2]
			p.Allow = losingAmidstWAL(p)
			if err := p.cascade(ctx, far, next); err != nil {
				return err
			}
			if err := p.awaitList(ctx, next, other); err != nil {
				return err
			}
			if err := p.loseAheadOfFork(ctx, next, far, other); err != nil {
				return err
			}
			if err := p.awaitSuccessor(ctx, p.fault, p.Allow.Serve+30*time.Second); err != nil {
				return err
			}
			p.outlastOldSender(ctx, next, far)
			return p.inject(far+" reaches "+next+", and cascades no more", func() error {
				return errors.Join(p.Lab.Unblock(ctx, next), p.endCascade(ctx, far))
			})
		},
	}
}

// loseAheadOfFork takes the primary's power when next and far have 12 MB of a record, and other has none of it. The
// record begins near a segment's end, so that they are still far ahead if the new primary switches to the next segment.
func (p *Play) loseAheadOfFork(ctx context.Context, next, far, other string) (err error) {
	const ahead = 12
	// The archive would give the others the record's segments, and their fault is that of F44.
	if err := hangArchive(p.Lab); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, releaseArchive(p.Lab)) }()
	from, err := p.nextSegment(ctx, p.Primary)
	if err != nil {
		return err
	}
	if _, err := p.Lab.SQL(ctx, p.Primary, message((segmentMB-2)*megabyte)); err != nil {
		return err
	}
	from += (segmentMB - 2) * megabyte
	if err := p.eachOf(p.Standbys, func(node string) error { return p.awaitReceived(ctx, node, from) }); err != nil {
		return err
	}
	err = p.inject(fmt.Sprintf("%d MB of a record for %s and %s", ahead, next, far), func() error {
		if err := p.sendPartOfRecord(ctx, p.Primary, 2*ahead, map[string]int{next: ahead, other: 0}); err != nil {
			return err
		}
		return p.awaitConfirmed(ctx, next, far)
	})
	if err != nil {
		return err
	}
	if p.Variant == cascadeHangs {
		if err := p.Lab.BlockPort(ctx, next, far, pgPort); err != nil {
			return err
		}
	}
	defer p.noteWALEnds(ctx, p.Primary)
	return p.powerLoss(ctx, p.Primary)
}

// outlastOldSender gives the new primary's agent time to take a WAL sender of the old timeline for a standby that
// streams, and to add it to the list. It returns at once if there is no such sender.
func (p *Play) outlastOldSender(ctx context.Context, primary, standby string) {
	sql := fmt.Sprintf("select sync_state from pg_stat_replication where application_name = '%s' and "+
		"flush_lsn > pg_current_wal_lsn()", standby)
	state := ""
	_ = lab.Await(ctx, waitWatched, 100*time.Millisecond, func(ctx context.Context) (err error) { // I10 judges
		if state, err = p.Lab.SQL(ctx, primary, sql); state == "async" {
			return errors.New("it is not in the list")
		}
		return err
	})
	if state != "" {
		p.note("%s has a WAL sender for %s that is ahead of its own WAL; its state is %s", primary, standby, state)
	}
}

// cascade has a standby stream from another one.
func (p *Play) cascade(ctx context.Context, standby, upstream string) error {
	// In a new cluster the upstream's agent may take a minute to make the slot.
	_, err := p.Lab.SQL(ctx, upstream, fmt.Sprintf("select pg_create_physical_replication_slot('%[1]s', true) "+
		"where not exists (select from pg_replication_slots where slot_name = '%[1]s')", query.MemberSlot(standby)))
	if err != nil {
		return err
	}
	err = p.anywhere(ctx, "crm_attribute", "--node", standby, "--name", lab.UpstreamAttribute, "--update", upstream)
	if err != nil {
		return err
	}
	if err := p.awaitConfirmed(ctx, upstream, standby); err != nil {
		return err
	}
	p.note("%s cascades from %s", standby, upstream)
	return nil
}

func (p *Play) endCascade(ctx context.Context, standby string) error {
	return p.anywhere(ctx, "crm_attribute", "--node", standby, "--name", lab.UpstreamAttribute, "--delete")
}

// awaitConfirmed waits until a cascading standby has confirmed all that its upstream has received by now.
func (p *Play) awaitConfirmed(ctx context.Context, upstream, standby string) error {
	end, err := p.position(ctx, upstream, "select pg_last_wal_receive_lsn()")
	if err != nil {
		return err
	}
	sql := fmt.Sprintf("select count(*) from pg_stat_replication where application_name = '%s' and flush_lsn >= '%s'",
		standby, end)
	return lab.Await(ctx, streamTime, 100*time.Millisecond, func(ctx context.Context) error {
		if n, err := p.Lab.SQL(ctx, upstream, sql); err != nil || n == "0" {
			return errors.Join(fmt.Errorf("%s has not confirmed %s to %s", standby, end, upstream), err)
		}
		return nil
	})
}
