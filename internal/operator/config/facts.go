package config

import (
	"context"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/survey"
)

// validationWait limits the trial starts for one change of the settings. Each takes up to a dozen short runs of postgres.
const validationWait = survey.SurveyWait

// validateSettings returns the reasons, by name, for which this node would refuse wanted settings.
func validateSettings(ctx context.Context, i survey.Instance, wanted settings.List) (settings.List, error) {
	ctx, cancel := command.WithTimeout(ctx, validationWait)
	defer cancel()
	return survey.Ask(ctx, i, func(of *pg.Instance) (settings.List, error) { return settings.Validate(ctx, of.Config(), wanted) })
}
