package system

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
)

// Cluster is Pacemaker, which the agent calls through a pacemaker.Client. crm.Cluster documents each method.
type Cluster interface {
	Check() error
	NodeName(ctx context.Context) (string, error)
	Members(ctx context.Context) ([]string, error)
	Private(ctx context.Context, node, name string) (value string, ok bool, err error)
	SetPrivate(ctx context.Context, node, name, value string) error
	DeletePrivate(ctx context.Context, node, name string) error
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	Scores(ctx context.Context, resource string, nodes []string) (scores map[string]int, err error)
	StoredScore(ctx context.Context, node, resource string) (score int, ok bool, err error)
	RefreshAttributes(ctx context.Context) error
	SetScore(ctx context.Context, node, resource string, score int) error
	BanPromotion(ctx context.Context, clone, node string, until time.Time) error
	AllowPromotion(ctx context.Context, clone, node string) error
	KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error
	LetCrashedStart(ctx context.Context, clone, node string) error
	UnmarkTarget(ctx context.Context, node, resource string) error
	DeleteNoteAndConstraint(ctx context.Context, n crm.CommandNote) error
	DeleteCommandNote(ctx context.Context, n crm.CommandNote) error
	MayHavePermanentScores(ctx context.Context, resource string) bool
	DeletePermanentScore(ctx context.Context, node, resource string) error
	SetNodeAttribute(ctx context.Context, node, name, value string) error
	Property(ctx context.Context, resource string) (value string, ok bool, err error)
	PropertyAt(ctx context.Context, node, resource string) (value string, err error)
	RaiseAdminEpoch(ctx context.Context) error
	Probe(ctx context.Context, resource, node string) error
	Quorum(ctx context.Context) (crm.Quorum, error)
	SetProperty(ctx context.Context, resource, value string) error
	SetArchiveGap(ctx context.Context, resource string, g crm.ArchiveGap) error
	AnnounceChanges(ctx context.Context, resource, value string) error
	SetParameter(ctx context.Context, resource, name, value string) error
	SetStatus(ctx context.Context, node, resource, text string) error
	SetLink(ctx context.Context, node, address string, up bool, delay time.Duration) error
	AddLinkRule(ctx context.Context, address string) error
	Promoted(ctx context.Context, resource string) (nodes []string, err error)
	State(ctx context.Context) (crm.State, error)
	ReportedFailures(ctx context.Context, node, resource string) (int, error)
	ReportFailure(ctx context.Context, node, resource string) error
	CountFailure(ctx context.Context, node, resource string) error
	CorrectDoubleCount(ctx context.Context, node, resource string, before int) error
	RemovedNodes(ctx context.Context) ([]string, error)
	ForgetNode(ctx context.Context, node string) error
	CIB(ctx context.Context) (crm.CIB, error)
}
