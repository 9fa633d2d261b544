package setup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// AddValidation appends the step that checks the instance, so that a start does not fail for a known reason.
func (p *Planner) AddValidation(params map[string]string) {
	c := p.validation(params)
	p.Add("check that PostgreSQL and the resource agent accept the configuration", plan.ByHand(c),
		func(ctx context.Context) error { return validate(ctx, c, p.DB) })
}

// validation returns the call of the agent's validate-all.
func (p *Planner) validation(params map[string]string) runner.Cmd {
	const oldestFeatureSet = "3.0.10" // for a cluster that does not exist yet
	c := runner.Cmd{Path: p.Root + agentDir + crm.AgentType, Args: []string{metadata.ValidateAll}}
	c.Env = []string{"OCF_ROOT=/usr/lib/ocf", "OCF_RESOURCE_INSTANCE=" + p.Resource,
		"OCF_RESKEY_crm_feature_set=" + cmp.Or(p.CIB.FeatureSet(), oldestFeatureSet)}
	for _, parameter := range metadata.Parameters() {
		if value, set := params[parameter.Name]; set {
			c.Env = append(c.Env, "OCF_RESKEY_"+parameter.Name+"="+value)
		}
	}
	return c
}

func validate(ctx context.Context, agent runner.Cmd, db *pg.Instance) error {
	out, err := runner.Run(ctx, agent)
	if err != nil {
		return err
	}
	if out.Code == 0 { // the agent loads neither libraries nor certificates
		return settings.TryStart(ctx, db.Config())
	}
	log, reason, _ := strings.Cut(out.Stderr, ocf.ReasonPrefix)
	return errors.New(strings.TrimSpace(cmp.Or(reason, log)))
}

// checkStart refuses an existing instance at which a later step would fail. It runs the check of AddValidation now,
// with the settings that init will write as options.
func (p *initPlanner) checkStart(ctx context.Context) error {
	if p.isNew() {
		return nil
	}
	db := p.DB
	for _, s := range p.wanted {
		db = db.WithSetting(s.Name, s.Value)
	}
	params := maps.Clone(p.created.Params)
	params[metadata.StartOpts] = db.Config().StartOpts
	agent := p.validation(params)
	if p.Preparing > 0 { // no cluster tells the node's name, and with that name the agent expects a clone
		for _, meta := range []string{"on_node=" + p.Node, "clone=0", "promoted_max=1", "notify=true"} {
			agent.Env = append(agent.Env, "OCF_RESKEY_CRM_meta_"+meta)
		}
	}
	err := validate(ctx, agent, db)
	if err == nil {
		err = p.checkUnvalidated(ctx)
	}
	if err != nil && ctx.Err() == nil {
		found, advice, _ := strings.Cut(err.Error(), ocf.HelpMark)
		p.Checks.Fail(checkInstance, "", "it would not start in the cluster: "+console.Clean(found),
			"an instance that PostgreSQL and the resource agent accept",
			cmp.Or(strings.TrimSpace(advice), "correct that"))
		return nil
	}
	return err
}

// checkUnvalidated checks what a start and the agent's login need, and validate does not look at. A running server may
// have read other files than the next one will.
func (p *initPlanner) checkUnvalidated(ctx context.Context) error {
	l := p.Layout
	if signal := filepath.Join(l.DataDir, "recovery.signal"); local.Exists(l.User, signal) {
		if command, err := p.DB.Setting(ctx, "restore_command"); err != nil || command == "" {
			return cmp.Or(err, errors.New(signal+" exists, and restore_command is not set"))
		}
	}
	if err := settings.TryRules(ctx, p.DB.Config()); err != nil {
		return err
	}
	loaded, err := conftext.Load(p.Disk(), conftext.Roots{HBA: l.HBAFile, Major: l.Major})
	role := p.DB.Config().Role()
	passwords, _ := p.Read(plan.Edit{Path: p.PassFile()}) // the edit of that file reports its errors
	hasPassword := slices.ContainsFunc(strings.Split(passwords, "\n"), func(line string) bool {
		entry, _ := libpq.ParsePassEntry(line)
		return entry.User == role || entry.User == "*"
	})
	agent := conftext.Login{Role: role, Database: conninfo.Database}
	if err == nil && !agent.MayPassWithoutPassword(loaded.Rules) && (!hasPassword || !agent.MayPass(loaded.Rules)) {
		err = errors.New("no rule lets the agent log in as " + role + ocf.HelpMark + p.loginToDo())
	}
	return err
}
