package explain

import (
	"fmt"
	"slices"

	"pgsqlms/internal/commands/shared/rolechanges"
)

func (e *explainer) operationText(s rolechanges.Step) string {
	text := s.Operation
	if s.Resource != e.Resource.Name {
		text += " of " + s.Resource
	}
	switch {
	case s.FromRecord:
		return text + ", by the promotion record"
	case s.Open:
		return text + ", which has not ended yet"
	case s.Broken:
		return text + " ran out of time, or could not be run"
	case s.Entry != nil && s.Entry.Killed:
		return text + ", whose process was killed"
	case s.Code != 0:
		text += fmt.Sprintf(" failed with %d", s.Code)
		if s.Text != "" {
			text += ": " + s.Text
		}
	}
	return text
}

// stepViews returns the steps to show; of very many, only the first and the last ones.
func (e *explainer) stepViews(steps []rolechanges.Step) []stepView {
	views := []stepView{}
	for n, s := range steps {
		if isRedundant(steps[:n], s) {
			continue
		}
		v := stepView{At: s.From, Node: s.Node, What: e.stepText(s, steps), coarse: s.Coarse || s.StartUnknown}
		if s.Kind == rolechanges.KindPreDemote && len(s.Entry.Demotes) == 1 {
			v.Node = s.Entry.Demotes[0]
		}
		if s.Kind == rolechanges.KindFencing && s.Code != 0 && len(views) > 0 && views[len(views)-1].mergeRepeat(v, s) {
			continue
		}
		if !s.Open && s.To.After(s.From) && s.Kind != rolechanges.KindPreDemote {
			seconds := s.To.Sub(s.From).Seconds()
			v.Seconds = &seconds
		}
		views = append(views, v)
	}
	return shortened(views)
}

// isRedundant reports whether a step adds nothing to the earlier ones. Pacemaker starts over when a fencing fails, and
// the candidate does not vote before its promotion.
func isRedundant(before []rolechanges.Step, s rolechanges.Step) bool {
	same := func(b rolechanges.Step) bool {
		return b.Kind == rolechanges.KindPreDemote && slices.Equal(b.Entry.Demotes, s.Entry.Demotes)
	}
	return s.Kind == rolechanges.KindVoted && s.Entry.EndOfWAL == nil && s.Text == "" ||
		s.Kind == rolechanges.KindPreDemote && slices.ContainsFunc(before, same)
}

// mergeRepeat merges the next step into v if it is the same failure, and reports whether it did. Fence devices are
// retried, and often fail again.
func (v *stepView) mergeRepeat(next stepView, s rolechanges.Step) bool {
	if v.Node != next.Node || v.times == 0 && v.What != next.What || v.times > 0 && v.once != next.What {
		return false
	}
	if v.times == 0 {
		v.once, v.times = v.What, 1
	}
	v.times++
	seconds := s.To.Sub(v.At).Seconds()
	v.Seconds, v.What = &seconds, fmt.Sprintf("%s (%d times)", v.once, v.times)
	return true
}

// The number of steps that are shown of one change. A fence device may fail all night.
const (
	firstSteps = 15
	lastSteps  = 25
)

func shortened(views []stepView) []stepView {
	left := len(views) - firstSteps - lastSteps
	if left <= 1 {
		return views
	}
	gap := stepView{At: views[firstSteps].At, What: fmt.Sprintf("... and %d more", left)}
	return slices.Concat(views[:firstSteps], []stepView{gap}, views[firstSteps+left:])
}
