package procedure

import (
	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/diagnosis"
)

// Lossy is a Procedure whose plan may lose data. --yes never agrees to that: Run executes such a plan only with
// --allow-data-loss, or after the answer to a question of its own.
type Lossy interface {
	// Loss names what the plan loses or may lose, as in "the logical slot cdc"; empty for nothing.
	Loss() string

	// Refuse adds a failed check to the plan, and the reason with which the command ends.
	Refuse(check diagnosis.Finding, reason string)
}

// LossFlag declares the flag of a Lossy procedure.
func (a *Consent) LossFlag(f *pflag.FlagSet, usage string) {
	f.BoolVar(&a.AllowLoss, "allow-data-loss", false, usage)
}

// openLoss returns what a plan loses, unless the flag has accepted that.
func (a Consent) openLoss(p Procedure) string {
	if lossy, is := p.(Lossy); is && !a.AllowLoss {
		return lossy.Loss()
	}
	return ""
}

// refuseLoss refuses a plan with an open loss, and returns the outcome; Proceed if there is none.
func (a Consent) refuseLoss(p Procedure, reason string) Outcome {
	loss := a.openLoss(p)
	lossy, is := p.(Lossy)
	if !is || loss == "" {
		return Proceed
	}
	lossy.Refuse(diagnosis.Finding{
		Check: diagnosis.LossCheck, Level: diagnosis.LevelError, Found: "this would lose " + loss,
		Expected: "no loss, or your consent to it", ToDo: "if you accept the loss, add --allow-data-loss",
	}, reason+loss)
	return OutcomeRefused
}
