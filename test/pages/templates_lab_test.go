//go:build lab

package pages

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// templatesPlaybook gives the agents time to follow a node's change before it goes on to the next node.
const templatesPlaybook = `- hosts: all
  gather_facts: false
  serial: 1
  tasks:
    - ansible.builtin.template:
        src: "{{ item }}.j2"
        dest: "{{ directory }}/{{ item }}"
        owner: postgres
        group: postgres
        mode: "0640"
      loop: [postgresql.conf, pg_hba.conf]
      notify: reload
  handlers:
    - name: reload
      ansible.builtin.shell: service postgresql reload && sleep 15
`

const (
	templateSettings = `work_mem = {{ memory }}MB
effective_cache_size = {{ inventory_hostname[1:] }}GB # pgsqlms: own
`
	templateRules = `host all {{ role }} 198.51.100.0/24 scram-sha-256
host all all 192.0.2.0/24 scram-sha-256
`
)

var recapUnchanged = regexp.MustCompile(`(?m)^n\d +: ok=1 +changed=0 +unreachable=0 +failed=0`)

// Ansible writes both files as setup.md says. After a switchover, it finds nothing to change.
func TestTemplatesOnHosts(t *testing.T) {
	r := newHosts(t, "tp", lab.HostsInstalled)
	h := inUse{r, r.quickStart()}
	settings := r.output("n1", "sed '/^# BEGIN pgsqlms/,/^# END pgsqlms/d' "+r.PGConf()+"/postgresql.conf")
	rules := blockUnder(read(t, "docs/setup.md"), "If a template overwrites a file")
	for name, text := range map[string]string{
		"templates.yml":      templatesPlaybook,
		"postgresql.conf.j2": settings + "\n" + templateSettings,
		"pg_hba.conf.j2":     rules + "\n" + templateRules,
	} {
		_, err := r.Run(r.ctx, lab.Client, "sh", "-c", `printf %s "$1" >/root/"$0"`, name, text)
		require.NoError(t, err)
	}
	r.part("primary first", func() { h.playTwice("memory=5 role=first", "n3") })
	r.part("primary last", func() { h.playTwice("memory=6 role=second", "n1") })
	r.part("a change that is followed", func() { h.playTwice("memory=7 role=third", "n2") })
	h.assertOnAll("7MB", "show work_mem")
	h.assertOnAll("{third}", "select user_name from pg_hba_file_rules where address = '198.51.100.0'")
	assert.Equal(t, "2GB", h.sqlOn("n2", "show effective_cache_size"))
	h.c.assertAllKept()
}

// playTwice runs the playbook before and after a switchover.
func (h inUse) playTwice(variables, nextPrimary string) {
	play := func() string {
		said := h.output(lab.Client, "cd /root; export LC_ALL=C.UTF-8; ansible-playbook --version | head -n 1; "+
			"ansible-playbook --diff -i n1,n2,n3 -e 'directory="+h.PGConf()+" "+variables+"' templates.yml")
		h.t.Log(said)
		h.asked("n1", 0, "all is well", "pgsqlms status")
		return said
	}
	play()
	h.giveRole(nextPrimary)
	assert.Len(h.t, recapUnchanged.FindAllString(play(), -1), len(h.Nodes()))
}
