package config

import (
	"context"
	"errors"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/runner"
)

// validationWait limits the trial starts for one change of the settings. Each takes up to a dozen short runs of
// postgres.
const validationWait = survey.SurveyWait

// validateSettings returns the reasons, by name, for which this node would refuse wanted settings.
func validateSettings(ctx context.Context, i survey.Instance, wanted settings.List) (settings.List, error) {
	ctx, cancel := runner.WithTimeout(ctx, validationWait)
	defer cancel()
	return survey.Ask(ctx, i, func(of *pg.Instance) (settings.List, error) {
		return settings.Validate(ctx, of.Config(), wanted)
	})
}

// validateAccess returns why this node would not apply the wanted rules of pg_hba.conf.
func validateAccess(ctx context.Context, f *survey.Survey, wanted settings.List) error {
	if f.Instance.Instance == nil {
		return errors.New("this node has no instance with which to try the rules")
	}
	ctx, cancel := runner.WithTimeout(ctx, validationWait)
	defer cancel()
	_, err := survey.Ask(ctx, f.Instance, func(of *pg.Instance) (struct{}, error) {
		return struct{}{},
			settings.ValidateAccess(ctx, of.Config(), wanted, func() ([]string, error) { return f.NodeNames(), nil })
	})
	return err
}
