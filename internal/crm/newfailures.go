package crm

import "slices"

// FailuresSince returns the failed actions of some resources on a node that an earlier state did not have.
func (s State) FailuresSince(before State, node string, resources ...string) []Failure {
	return slices.DeleteFunc(slices.Clone(s.Failures), func(f Failure) bool {
		return f.Node != node || !slices.Contains(resources, f.Resource()) || slices.Contains(before.Failures, f)
	})
}

// NewFailure returns the first of FailuresSince, if there is one.
func (s State) NewFailure(before State, node string, resources ...string) (Failure, bool) {
	if all := s.FailuresSince(before, node, resources...); len(all) > 0 {
		return all[0], true
	}
	return Failure{}, false
}
