package host

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
)

// bindingFile is the file that keeps what AllowBinding has set for a family of addresses, such as "ipv4".
func (h Editor) bindingFile(family string) string {
	return h.Root + "/etc/sysctl.d/90-pgsqlms-" + h.Resource + "-" + family + ".conf"
}

// AllowBinding appends the steps after which a standby can listen at virtual IPs that are on another node. PostgreSQL
// does not set IP_FREEBIND, so that takes a setting for the whole machine. It adds no address, and answers no ARP.
func (h Editor) AllowBinding(addresses []netip.Addr) {
	planned := map[string]bool{}
	for _, a := range addresses {
		family := map[bool]string{true: "ipv4", false: "ipv6"}[a.Is4()]
		if planned[family] {
			continue
		}
		planned[family] = true
		name, path := "net."+family+".ip_nonlocal_bind", h.Root+"/proc/sys/net/"+family+"/ip_nonlocal_bind"
		h.AddEdit(plan.FileEdit("let a standby listen at the virtual IP, after each boot", h.bindingFile(family),
			name+" = 1\n"))
		if now, _ := os.ReadFile(path); strings.TrimSpace(string(now)) == "1" {
			continue
		}
		if file, err := os.OpenFile(path, os.O_WRONLY, 0); err != nil {
			h.Checks.Fail("virtual IP", "", fmt.Sprintf("%s cannot be set: %v", name, err),
				"1, so that a standby can listen at "+a.String(), "set it where this container is defined")
		} else {
			file.Close()
		}
		h.Add("set "+name+", so that any program may listen at an address that is not here yet", "sysctl "+name+"=1",
			func(context.Context) error { return os.WriteFile(path, []byte("1\n"), 0) })
	}
}
