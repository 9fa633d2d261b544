package leave

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
)

func TestTheWatchdogEndsUnlessTheClusterHasOtherResources(t *testing.T) {
	const stonith = `<primitive id="f" class="stonith" type="fence_ipmilan"/>`
	const ping = `<clone id="c"><primitive id="p" class="ocf" provider="pacemaker" type="ping"/></clone>`
	for resources, want := range map[string]string{
		"":   `^\S+ disable pacemaker.service corosync.service .*;\S+ stop pacemaker.service corosync.service;$`,
		ping: ` stop pacemaker.service corosync.service;$`,
		ping + `<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/>`: `^$`,
		stonith: `^\S+ --name stonith-enabled --update false;.* stop `,
		`<group id="g"><primitive id="web" class="systemd" type="nginx"/></group>`: `^$`,
	} {
		p := leaving(t, "")
		var err error
		p.CIB, err = crm.ParseCIB(`<cib><configuration><nodes><node id="1" uname="n1"/></nodes><resources>` +
			resources + `</resources></configuration></cib>`)
		require.NoError(t, err)
		p.liveCIB = true
		setuptest.FakeTool(t, string(p.Systemctl()), "")
		setuptest.Write(t, string(p.Systemctl()),
			"#!/bin/sh\nshift 3\nprintf 'Id=%s\\nUnitFileState=enabled\\n\\n' \"$@\"\n")
		require.NoError(t, p.endFencing(t.Context()))
		var commands strings.Builder
		for _, step := range p.Steps {
			commands.WriteString(step.ByHand + ";")
		}
		assert.Regexp(t, want, commands.String())
	}
}
