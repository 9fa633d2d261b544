package drill

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// crowdSize is small, because the server may be short of connections.
const crowdSize = 5

// crowdAge returns how long the connections exist before a reset. Younger ones may be unknown to the other nodes: see
// docs/clients.md.
func crowdAge(r crm.Resource) time.Duration {
	age := 6 * time.Second
	for _, op := range r.Ops {
		if every, _ := crm.Interval(op.Interval); op.Monitors(crm.RolePromoted) {
			age += 2 * every
		}
	}
	return age
}

// startCrowd opens connections with a driver's default settings for one step. It opens none before the login exists.
func (r *driller) startCrowd(ctx context.Context, d *diagnosis.Diagnosis, step Step) (writer.Crowd, error) {
	if r.client == nil {
		return nil, nil
	}
	config := r.config
	config.Dial = plainDial
	began := time.Now()
	crowd, err := writer.StartCrowd(config, crowdSize)
	if err != nil {
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, slowestAnswer)
	defer cancel()
	if err = crowd.AwaitAcks(bounded, began); err == nil && step.Kind == Reset {
		err = runner.Pause(ctx, crowdAge(d.Resource))
	}
	return crowd, err
}

// judgeCrowd notes when the last of the connections wrote again. One that hangs is an error only behind a virtual IP:
// with a list of hosts, nothing but its own timeouts could end its wait.
func (r *driller) judgeCrowd(ctx context.Context, d *diagnosis.Diagnosis, crowd writer.Crowd, result *Result) error {
	err := crowd.AwaitRecovery(ctx)
	switch {
	case err == nil:
		result.DefaultGapSeconds = new(writer.LongestGap(crowd.Stop(), result.Began).Length().Seconds())
	case len(d.VirtualIPs()) == 0:
		r.Say("%v; give your clients timeouts", err)
	case !resetsClients(d):
		return fmt.Errorf("%w; only a virtual IP with the agent pgsqlms-ip resets them", err)
	default:
		return err
	}
	return nil
}

func resetsClients(d *diagnosis.Diagnosis) bool {
	return len(d.CIB.OwnAddresses(d.Resource.Name, d.Node)) > 0
}
