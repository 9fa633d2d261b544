package clients

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/virtualip"
)

const (
	// LockSuffix names the file that the process which stores the connections locks.
	LockSuffix = ".clients-lock"

	// StoreTimeout bounds that process.
	StoreTimeout = time.Minute
)

// StoreLater has the published connections written to this node's disk, for which no action may wait. The primary does
// so after each change. A standby does so when it is stopped, as it is for the loss of the quorum before its watchdog
// resets it.
func (p *Publisher) StoreLater(ctx context.Context) {
	if err := p.Launcher.Start(ctx, background.StoreClients); err != nil {
		p.Log.Debugf("the connections to the virtual IPs are not stored: %v", err)
	}
}

// Store is the body of that process.
func (p *Publisher) Store(ctx context.Context, addresses []crm.Address) (ocf.ExitCode, error) {
	lock, err := p.Host.TryLock(p.Dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil // another such process is running
	}
	defer lock.Close()
	for _, address := range addresses {
		values, err := p.CRM.PrivateOfAll(ctx, virtualip.ClientsAttribute(address.Resource))
		if err == nil {
			err = p.Host.StoreClients(address.Resource, values)
		}
		if err != nil {
			p.Log.Debugf("the connections to %s are not stored: %v", address.Resource, err)
		}
	}
	return ocf.Success, nil
}
