// Package follower decides when a node sees to the changes of the primary's configuration, and announces them in the
// CIB. Package follow does the work.
package follower

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/encryption"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/server/template"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// Follower keeps this node's configuration up with the primary's changes. No failure here fails an action.
type Follower struct {
	action.Env
	State      state.Section[State]
	Attributes *attribute.Publisher
	Nodes      *peers.TopologyReader
	Server     *server.View
	Settings   *server.SettingsKeeper
	Templates  *template.Keeper
	TLS        *encryption.Enforcer
	Launcher   *background.Launcher
	Dir        *state.Dir
}

// State is this package's part of the state file.
type State struct {
	// What the last run has seen of the instance, and which changes were announced then.
	FollowSeen      string `json:"followSeen,omitempty"`
	FollowAnnounced string `json:"followAnnounced,omitempty"`

	FollowRanAt    time.Time        `json:"followRan,omitzero"`
	FollowFailures int              `json:"followFailures,omitempty"` // the runs in a row that have left work undone
	FollowTold     string           `json:"followTold,omitempty"`     // what this standby has last announced
	Unfollowed     []follow.Problem `json:"unfollowed,omitempty"`
}

// KeptByStart returns the part of the state that survives a start, a stop or a change of role.
func (s State) KeptByStart() State { return State{Unfollowed: s.Unfollowed} }

const (
	// LockSuffix names the file that the process which makes the trials locks, and TrialTimeout bounds that process.
	LockSuffix   = ".trying"
	TrialTimeout = 5 * time.Minute
)

const (
	failurePause = 5 * time.Second
	problemPause = time.Minute // a new attempt may start postgres

	// fetchWait is used up if the node with the changes is down. It grows after each failure, for a slow machine.
	fetchWait = time.Second

	// startFetchWait is longer, since no application waits for a start, and clients come right after it.
	startFetchWait = 5 * time.Second

	// authorWait is how long a new primary waits for a change that only its predecessor has.
	authorWait = time.Minute

	// mostNamed is how many problems a node publishes, and how many items a line of its log names.
	mostNamed = 10
)

// Problems returns the changes that this node lacks.
func (f *Follower) Problems() []follow.Problem { return f.State.Get().Unfollowed }

// Monitor looks at the times of two files while nothing changes.
func (f *Follower) Monitor(ctx context.Context, status query.Status) {
	m := follow.Member{Timeline: status.Current.Timeline, Loaded: status.LoadedAt(), Streams: status.Streams()}
	if !status.InRecovery && f.Templates.HasFailed() { // a lost block is no change to follow
		return
	}
	looking, cancel := timing.ForQuery(ctx)
	defer cancel()
	altered := f.DB.AlteredAt(looking)
	seen := fmt.Sprint(status.ConfigLoaded, altered.UnixNano(), m.Timeline, m.Streams, f.Conf.FollowConfiguration)
	announced, last := f.announced(ctx), f.State.Get()
	isDue := seen != last.FollowSeen || announced != last.FollowAnnounced || f.isRetryDue()
	if !isDue || f.isTrying() {
		return
	}
	f.State.Update(func(s *State) { s.FollowSeen = seen })
	if isLate := f.run(ctx, f.withReload(ctx, m), announced); isLate {
		if err := f.Launcher.Start(ctx, background.TryChanges); err != nil {
			f.Log.Debugf("the trials are left to the monitors: %v", err)
		}
	}
}

func (f *Follower) isRetryDue() bool {
	last := f.State.Get()
	if last.FollowFailures > 0 {
		pause := min(time.Duration(last.FollowFailures-1)*failurePause, problemPause)
		return !system.Within(f.Host, last.FollowRanAt, pause)
	}
	return len(last.Unfollowed) > 0 && !system.Within(f.Host, last.FollowRanAt, problemPause)
}

// BeforeStart has a stopped instance catch up, so that it serves no client with old rules.
func (f *Follower) BeforeStart(ctx context.Context) {
	isRestored := f.Server.MayBeBackup() && !f.DB.IsRejoined()
	f.run(ctx, follow.Member{Restored: isRestored, FetchWait: startFetchWait}, f.announced(ctx))
}

// BeforeDemote has the primary add its last changes to the log, and the next one catch up.
func (f *Follower) BeforeDemote(ctx context.Context) {
	if !f.Req.IsPromoted() {
		if f.isNextPrimary() {
			f.catchUp(ctx, f.announced(ctx))
		}
		return
	}
	asking, cancel := timing.ForQuery(ctx)
	defer cancel()
	if status, err := f.Server.Status(asking); err == nil {
		f.Monitor(ctx, status)
	}
}

// AfterVote runs a vote, and then has the next primary catch up, since both may write postgresql.auto.conf. The CIB is
// read beside the vote, because clients wait.
func (f *Follower) AfterVote(ctx context.Context, vote func() error) error {
	if !f.isNextPrimary() {
		return vote()
	}
	var announced string
	err := parallel.Both(func() { announced = f.announced(ctx) }, vote)
	f.catchUp(ctx, announced)
	return err
}

func (f *Follower) isNextPrimary() bool { return slices.Contains(f.Req.Notify.Promote, f.Req.Node()) }

// catchUp also stores the items of the next primary's files, so that its own edits stay its own.
func (f *Follower) catchUp(ctx context.Context, announced string) {
	f.run(ctx, f.withReload(ctx, follow.Member{}), announced)
}

// announced starts a process only after the CIB has changed.
func (f *Follower) announced(ctx context.Context) string {
	if f.Req.Node() != "" && f.Conf.FollowConfiguration {
		_, _ = f.Nodes.Recent(ctx) // otherwise the last answer holds
	}
	return f.Nodes.AnnouncedChanges()
}

func (f *Follower) withReload(ctx context.Context, m follow.Member) follow.Member {
	m.Reload = func() error {
		f.TLS.BeforeReload(ctx)
		return f.Settings.Reload(ctx)
	}
	return m
}

// run reports whether it has run out of time.
func (f *Follower) run(ctx context.Context, m follow.Member, announced string) (isLate bool) {
	if f.Req.Node() == "" {
		return false
	}
	failures := f.State.Get().FollowFailures
	ctx, cancel := f.Settings.ForChange(ctx)
	defer cancel()
	m.Name, m.Path, m.Off = f.Req.Node(), f.Host.ChangeLog(f.Req.Instance), !f.Conf.FollowConfiguration
	m.Others, m.Nodes = action.Without(f.Nodes.Last().Databases(), m.Name), f.Settings.NodeNames(ctx)
	m.Announced, m.FetchWait = follow.ParseHeads(announced), max(m.FetchWait, fetchWait<<min(failures, 2))
	m.ForAll, _ = settings.Parse(f.Conf.Settings) // the keeper of the settings reports an error
	found, err := f.DB.Follow(ctx, m)
	isLate = err != nil && ctx.Err() != nil
	f.log(found, err)
	if err != nil && !query.IsTimeout(err) {
		found.Problems = append(found.Problems,
			follow.Problem{Cause: follow.Rejected, What: "the configuration", Why: runner.FirstLine(err.Error())})
	}
	isUndone := err != nil || !m.Off && found.Heads.Lacks(m.Announced)
	if !m.Off && m.Reload != nil {
		if err := f.announce(ctx, m, found); err != nil {
			f.Log.Infof("a later monitor announces the changes of the configuration: %v", err)
			isUndone = true
		}
	}
	f.State.Update(func(s *State) {
		s.FollowAnnounced, s.FollowRanAt = announced, f.Host.Now()
		s.FollowFailures = timing.CountIf(isUndone, failures)
	})
	if !query.IsTimeout(err) || failures > 0 {
		f.noteProblems(found.Problems, err)
	}
	return isLate
}

// Try is the body of the background process that makes the trials for which a monitor had too little time.
func (f *Follower) Try(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := f.Host.TryLock(f.Dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil // another such process is running
	}
	defer lock.Close()
	m := follow.Member{Name: f.Req.Node(), Path: f.Host.ChangeLog(f.Req.Instance), Nodes: f.Settings.NodeNames(ctx)}
	m.ForAll, _ = settings.Parse(f.Conf.Settings)
	if err := f.DB.TryChanges(ctx, m); err != nil {
		f.Log.Debugf("the next monitor reports this: %v", err)
	}
	return ocf.Success, nil
}

// isTrying reports whether that process runs. A monitor's own trials would only slow it down.
func (f *Follower) isTrying() bool {
	if f.State.Get().FollowFailures == 0 {
		return false
	}
	lock, err := f.Host.TryLock(f.Dir.Path(LockSuffix))
	if err == nil {
		lock.Close()
	}
	return err != nil
}

func (f *Follower) log(found follow.Result, err error) {
	if len(found.Made) > 0 {
		f.Log.Infof("changed on this primary, and to be followed by the other nodes: %s", listed(found.Made))
	}
	if len(found.Followed) > 0 {
		f.Log.Infof("changed as on the primary: %s", listed(found.Followed))
	}
	if err != nil {
		f.Log.Infof("a later monitor sees to the changes of the configuration: %v", err)
	}
}

func listed(items []string) string {
	if len(items) > mostNamed {
		return fmt.Sprintf("%s, and %d more", listed(items[:mostNamed]), len(items)-mostNamed)
	}
	return strings.Join(items, ", ")
}

// noteProblems has new problems published at once. After a timeout, it is not known whether there are any.
func (f *Follower) noteProblems(problems []follow.Problem, err error) {
	if query.IsTimeout(err) {
		problems = append(problems, follow.Problem{Cause: follow.Rejected, What: "the configuration", Why: "timeout"})
	}
	problems = problems[:min(len(problems), mostNamed)]
	before := f.Problems()
	if slices.Equal(problems, before) {
		return
	}
	for _, p := range problems {
		if !slices.Contains(before, p) {
			f.Log.Warnf("this node does not follow the primary's configuration: %s", p)
		}
	}
	f.State.Update(func(s *State) { s.Unfollowed = problems })
	f.Attributes.MakeDue(attribute.SelfTest)
}

// announce has the CIB name the changes that can be fetched, and the parameter settings give way to the primary's
// edits. A standby announces only once, because the primary withdraws what it cannot fetch.
func (f *Follower) announce(ctx context.Context, m follow.Member, found follow.Result) error {
	isPrimary, heads := m.Timeline != 0, found.Heads.With(m.Announced).String()
	hasWaited := f.State.Get().FollowFailures > 2 && !system.Within(f.Host, f.Server.PromotedAt(), authorWait)
	if isPrimary && hasWaited && found.Heads != nil {
		heads = found.Heads.String()
	}
	isDue := heads != m.Announced.String() && (isPrimary || heads != f.State.Get().FollowTold)
	if !isDue && found.ForAll == nil {
		return nil
	}
	if found.ForAll != nil {
		f.Settings.AwaitParameter()
	}
	cib, err := f.CRM.CIB(ctx)
	if err != nil {
		return err
	}
	if isDue {
		if err := f.CRM.AnnounceChanges(ctx, cib, f.Req.Instance, heads); err != nil {
			return err
		}
		f.State.Update(func(s *State) { s.FollowTold = heads })
	}
	r, _ := cib.Resource(f.Req.Instance)
	if found.ForAll == nil || r.Params[metadata.Settings] != f.Conf.Settings { // then a reload follows anyway
		return nil
	}
	f.Log.Infof("changed on this primary, so the parameter %s gives way: %s", metadata.Settings,
		settings.Described(found.ForAll.Differing(m.ForAll)...))
	return f.CRM.SetParameter(ctx, cib, f.Req.Instance, metadata.Settings, found.ForAll.String())
}
