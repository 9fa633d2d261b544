package check

import (
	"cmp"
	"errors"
	"fmt"

	"pgsqlms/internal/text/console"
)

// healthSocket checks that load balancers get an answer from this node, if the socket is enabled. Without one they send
// it no clients.
func (j *checker) healthSocket() {
	const (
		check    = "health checks"
		unit     = HealthSocketUnit
		restart  = "systemctl restart " + unit
		both     = restart + " pgsqlms-http-source.socket"
		edit     = "correct ListenStream with systemctl edit " + unit + ", then " + restart
		expected = "an answer: load balancers take this node for down"
		alive    = 200
	)
	s, err := j.HealthSocket.Get()
	j.unanswered("health-socket-unasked", check, "whether "+unit+" answers", err, "systemctl status "+HealthSocketUnit)
	if s.Enabled && len(s.Ports) == 0 {
		j.Fail("health-socket-silent", check, j.Node, unit+" is enabled, and has no address", expected, edit)
	}
	for _, p := range s.Ports {
		silent := fmt.Sprintf("%s is enabled, and does not answer at %s: ", unit, p.Address)
		switch {
		case errors.Is(p.Err, ErrForeignAddress):
			j.Fail("health-socket-silent", check, j.Node, silent+p.Err.Error(), expected, edit)
		case errors.Is(p.Err, ErrPortClosed):
			j.Fail("health-socket-silent", check, j.Node, silent+p.Err.Error(), expected, restart)
		case p.Err != nil:
			j.Fail("health-socket-silent", check, j.Node, silent+console.FirstLine(p.Err), expected, both)
		case p.Code != alive && j.Live():
			j.Fail("health-socket-blind", check, j.Node, fmt.Sprintf("%s answers /liveness at %s with %d: %s", unit,
				p.Address, p.Code, cmp.Or(p.Said, "it does not see the cluster")),
				"200, as Pacemaker runs here", both+"; journalctl -u 'pgsqlms-http*'")
		default:
			j.Pass(check, j.Node, unit+" answers at "+p.Address)
		}
	}
}
