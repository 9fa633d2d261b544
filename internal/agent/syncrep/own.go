package syncrep

import (
	"context"
	"fmt"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

// With sync=auto, a list that the user has written stays as it is. Each node decides that by its own files. The record
// follows such a list, and an election allows for any list, because the other nodes may have none of their own.

// authorship returns who has set this node's list. It asks PostgreSQL only after a reload of the configuration.
func (c *Changer) authorship(ctx context.Context, status query.Status) (query.Authorship, error) {
	if st := c.State.Get(); st.ListAuthorAt != "" && st.ListAuthorAt == status.ConfigLoaded {
		return st.ListAuthor, nil
	}
	author, err := c.readAuthorship(ctx)
	if err != nil {
		return author, fmt.Errorf("it is not known who has set %s: %w", ListSetting, err)
	}
	if c.Conf.Sync == metadata.SyncAuto && author.Users != "" && author.Users != c.State.Get().ListAuthor.Users {
		c.Log.Infof("%s is %q in your configuration, and the agent does not change it", ListSetting, author.Users)
	}
	c.State.Update(func(st *State) { st.ListAuthor, st.ListAuthorAt = author, status.ConfigLoaded })
	return author, nil
}

func (c *Changer) readAuthorship(ctx context.Context) (query.Authorship, error) {
	conn, err := c.DB.Connect(ctx)
	if query.IsStartingUp(err) { // a closed standby
		return c.DB.ConfiguredAuthorship(ctx, ListSetting)
	}
	if err != nil {
		return query.Authorship{}, err
	}
	defer conn.Close()
	return conn.Authorship(ctx, ListSetting)
}

// listOwner says what the agent may do with a node's list.
type listOwner struct {
	isTheirs bool   // the agent does not choose the list
	hidden   string // the user's list, if the agent's value still overrides it
	unmarked bool   // the list is the agent's, and would pass for the user's without the parameter sync
}

// owner returns whose list this node has. With an error the list counts as the user's, unless sync says otherwise.
func (c *Changer) owner(ctx context.Context, status query.Status) (listOwner, error) {
	author, err := c.authorship(ctx, status)
	if c.Conf.Sync != metadata.SyncAuto {
		return listOwner{unmarked: err == nil && !author.Agents && status.SynchronousStandbyNames != ""}, nil
	}
	owner := listOwner{isTheirs: err != nil || author.Users != "" || c.Conf.BesidePAF}
	if author.HidesUsers() {
		owner.hidden = author.Users
	}
	return owner, err
}

// IsUsersList reports whether the agent leaves this node's list as it is, because it is or may be the user's.
func (c *Changer) IsUsersList(ctx context.Context) bool {
	if c.Conf.Sync != metadata.SyncAuto {
		return false
	}
	owner, _ := c.owner(ctx, query.Status{})
	return owner.isTheirs
}

// WasUsersList reports whether the last look has found a list of the user's, which the agent leaves as it is.
func (c *Changer) WasUsersList() bool {
	return c.Conf.Sync == metadata.SyncAuto && c.State.Get().ListAuthor.Users != ""
}

// mark notes that the list in force is the agent's, if that is missing. The user can then remove the parameter sync.
func (c *Changer) mark(ctx context.Context, owner listOwner, status query.Status) {
	if !owner.unmarked {
		return
	}
	if err := c.DB.MarkSetting(ctx, ListSetting, status.SynchronousStandbyNames); err != nil {
		c.Log.Infof("%s is not marked as the agent's: %v", ListSetting, err)
	}
	c.State.Update(func(st *State) { st.ListAuthor.Agents = true }) // until the next reload, even after an error
}

// giveWay brings the user's list into force.
func (c *Changer) giveWay(ctx context.Context) error {
	c.Records.SetRuleInForceAt(0)
	c.State.Save(func(st *State) { st.ListAuthorAt, st.ListManaged.Known, st.ListChanging = "", false, false })
	return c.DB.GiveWay(ctx, ListSetting)
}

// ReleaseIfOff removes the agent's list if sync is false. Nothing would keep that list up to date, and replication
// would stay synchronous.
func (c *Changer) ReleaseIfOff(ctx context.Context, status query.Status) {
	if c.Conf.Sync != "" || status.ConfigLoaded == "" { // a closed standby's files would be read by each monitor
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
	defer cancel()
	author, err := c.authorship(ctx, status)
	if err == nil && author.Agents {
		c.Log.Infof("%s is false, and the agent removes its value of %s", metadata.Sync, ListSetting)
		err = c.giveWay(ctx)
	}
	if err != nil {
		c.Log.Infof("%s is left as it is: %v", ListSetting, err)
	}
}
