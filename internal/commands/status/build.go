package status

import (
	"slices"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
)

// Of diagnoses a survey and returns its status view.
func Of(f survey.Survey) View { return ViewOf(diagnosis.Of(f)) }

func ViewOf(d *diagnosis.Diagnosis) View {
	v := View{
		Taken: d.Taken, Cluster: d.CIB.Properties["cluster-name"], AskedOn: d.Node, Resource: d.Resource.Name,
		Clone: d.Resource.Clone, Nodes: append([]diagnosis.Node{}, d.Nodes...), Pacemaker: pacemakerOf(d),
		Record: recordOf(d), Site: followedSiteOf(d), Followers: d.FollowersOfPrimary(), Failures: []failureView{},
		Constraints: constraintsOf(d), Problems: []cli.Remark{}, Notices: []cli.Remark{}, Unknown: []cli.Remark{},
		causes: d.Causes(), tablespaces: d.LackedTablespaces(),
	}
	for _, one := range d.Found {
		if one.Shown&diagnosis.InStatus == 0 {
			continue
		}
		switch one.Level {
		case diagnosis.LevelError:
			v.Problems = append(v.Problems, cli.RemarkOf(one))
		case diagnosis.LevelWarning:
			v.Notices = append(v.Notices, cli.RemarkOf(one))
		case diagnosis.LevelUnknown:
			v.Unknown = append(v.Unknown, cli.RemarkOf(one))
		}
	}
	v.Well = len(v.Problems) == 0 && len(v.Unknown) == 0
	v.noFailover = d.Primary != "" && len(d.Nodes) > 1 && !hasPromotableStandby(d)
	for _, f := range d.State.Failures {
		if f.Task == crm.ReportedTask { // Pacemaker labels every reported failure as simulated
			f.Reason = "reported by the agent when PostgreSQL was killed, or by crm_resource --fail"
		}
		why, todo := d.ExitReason(f)
		v.Failures = append(v.Failures, failureView{
			f.Node, f.Operation, f.Code, f.Text, f.Reason, cli.TimeOrNil(f.At), why, todo,
		})
	}
	if node, at := d.LastPromotion(); node != "" {
		v.Promotion = &eventView{node, at}
	}
	if len(d.State.Fencings) > 0 {
		f := slices.MaxFunc(d.State.Fencings, func(x, y crm.Fencing) int { return x.Completed.Compare(y.Completed) })
		v.Fencing = &fencingView{f.Action, f.Target, f.By, f.Status, cli.TimeOrNil(f.Completed)}
	}
	return v
}

func pacemakerOf(d *diagnosis.Diagnosis) pacemakerView {
	fencing, maintenance := d.CIB.Fencing(), d.InMaintenanceMode()
	p := pacemakerView{
		Source: sourceLive, Fencing: &fencing, Maintenance: &maintenance, LastChange: cli.TimeOrNil(d.CIB.Written),
	}
	if d.FromDisk {
		p.Source = sourceDisk
	}
	if d.Live() {
		p.Version, p.DC, p.Quorum = d.State.Version, d.State.DC, &d.State.Quorum
	}
	return p
}

func recordOf(d *diagnosis.Diagnosis) *recordView {
	if d.RecordErr != nil {
		return nil
	}
	r, text := d.Record, d.CIB.Record(d.Resource.Name)
	v := recordView{
		Text: text, Serial: r.Serial, Node: r.Node, Timeline: r.History.Timeline, Sync: []string{},
		Promoting: []string{},
	}
	if parent := r.History.Parent(); parent.Timeline != 0 {
		v.Begun = parent.End.String()
	}
	for _, rule := range r.Sync {
		v.Sync = append(v.Sync, rule.String())
	}
	for _, next := range r.Next {
		v.Promoting = append(v.Promoting, next.Rule.Primary)
	}
	return &v
}

// constraintsOf returns the constraints on the resource and its colocated resources, whether they are in effect or not.
func constraintsOf(d *diagnosis.Diagnosis) []constraintView {
	views, inEffect := []constraintView{}, map[string]bool{}
	for _, l := range d.AllConstraints() {
		v := viewConstraint(l)
		v.shownElsewhere = diagnosis.IsBanOrMove(l)
		views, inEffect[l.ID] = append(views, v), true
	}
	for _, l := range d.CIB.LocationsOf(d.Resource) {
		if !inEffect[l.ID] {
			v := viewConstraint(l)
			v.Text += ", by a rule that holds for no node now"
			views = append(views, v)
		}
	}
	return views
}

func viewConstraint(l crm.Location) constraintView {
	return constraintView{
		ID: l.ID, Resource: l.Resource, Node: l.Node, Role: string(diagnosis.OnlyRole(l)), Score: l.Score,
		Text: diagnosis.ConstraintText(l),
	}
}
