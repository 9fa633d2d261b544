package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// reportOf returns the files of a report with these parameters of a fence device, settings, and messages in the log.
func reportOf(t *testing.T, fence, settings string, messages ...string) map[string]string {
	n, log := newNode(t, fence, ""), ""
	for _, message := range messages {
		log += serverLine(time.Now(), message)
	}
	n.put("/pg/conf.d/a.conf", settings)
	n.put("/pg/log/postgresql-1-2-3_4.log", log)
	_, files := n.report("--with-user-data")
	return files
}

func TestBrokenSettingsGiveNoSecretAway(t *testing.T) {
	for _, broken := range []string{
		"archive_command = 'ship %p &&\ncurl -u bob:hunter22 h'", "archive_command = 'ship %p &&\nAWS_ID=hunter22 x'",
		"archive_command = 'env\nAWS_ID=hunter22\nship %p'", "archive_command = 'ship\n\nID=hunter22'",
		"archive_comand = 'curl -u bob:hunter22 h'", "archive_comand = 'ship;hunter22'",
	} {
		text := reportOf(t, "", broken+"\n\nwork_mem = 8MB # it's enough\nlog_line_prefix = '%m [%p] '\n")["postgresql.conf"]
		assert.NotContains(t, text, "hunter22", broken)
		assert.Regexp(t, `(?s):1: archive_com+and = '\*+'\n.*work_mem = '8MB'\n.*'%m \[%p\] '`, text)
	}
}

func TestOnlyKnownParametersOfResourcesAreShown(t *testing.T) {
	fence := pair("ip", "192.0.2.7") + pair("pcmk_host_list", "n1 n2") + pair("username", "postgres") +
		pair("proxy", "bob:hunter21@proxy:3128") + pair("connect_string", "bob/hunter22@x") + pair("auth", "hunter") +
		pair("pw", "hunter24") + pair("ipmitool_path", "ipmitool -P hunter25") + pair("target", "n1")
	files := reportOf(t, fence, "", "LOG:  hunter21, hunter22, hunter24, hunter25, postgres on n1")
	assert.NotContains(t, files["cib.xml"], "hunter")
	assert.Regexp(t, `(?s)192\.0\.2\.7.*"n1 n2".*/pg"`, files["cib.xml"])
	assert.Regexp(t, `LOG:  [*, ]+ postgres on n1`, files["logs/postgresql.log"])
}

func TestSecretsOfSettingsAreHiddenInLogs(t *testing.T) {
	for setting, message := range map[string]string{
		"myext.other = 'hunter22'":                      "found hunter22",
		"myext.auth = 'hunter'":                         "found hunter",
		"myext.word = 'hunter'":                         `invalid value for parameter "myext.word": "hunter"`,
		"# nothing":                                     "alter system set myext.source = hunter",
		"#primary_conninfo='host=h password=hunter22'":  "found hunter22",
		"archive_command = 'curl -u bob:hunter22 h/%f'": "found hunter22",
		"ssl_passphrase_command = 'echo -n hunter'":     "found hunter",
		"archive_command = 'ship -k Xhunter22 %p'":      "found Xhunter22",
	} {
		log := reportOf(t, "", setting+"\ncron.database_name = postgres\nmyext.max = 10000\n", "LOG:  "+message,
			"LOG:  postgres has 10000 from curl")["logs/postgresql.log"]
		assert.NotContains(t, log, "hunter", setting)
		assert.Contains(t, log, "postgres has 10000 from curl", setting)
	}
}

func TestAMaskEndsWithItsMessage(t *testing.T) {
	const others = "sh: 1: cp: not found\npg_ctl: could not start server"
	log := reportOf(t, "", "", "STATEMENT:  alter role app password\n\t'hunter22'\n"+others)["logs/postgresql.log"]
	assert.Contains(t, log, "alter role ********\n"+others)
}

func TestTheLinesOfACSVRecordAreOneMessage(t *testing.T) {
	path := t.TempDir() + "/a.csv"
	writeLog(t, path, []byte(serverLine(incident, ",\"alter role app password\n'hunter22'\",,")), incident)
	assert.Contains(t, excerptOf(t, path, time.Minute, 1<<20).text, "alter role ********\n")
	assert.NotContains(t, excerptOf(t, path, time.Minute, 1<<20).text, "hunter22")
}

func TestBrokenRulesGiveNoSecretAway(t *testing.T) {
	n := newNode(t, "", "")
	n.put("/pg/pg_hba.conf", "host all all all ldap ldapbindpasswd=\nhunter21 ldapport=1\n"+
		"host all all radius radiussecrets=hunter22\nhostssl all all 192.0.2.0/24 md5\nlocal all all peer\n")
	n.put("/pg/log/postgresql-1-2-3_4.log", serverLine(time.Now(), `LOG:  invalid type "hunter21", found hunter22`))
	_, files := n.report("--with-user-data")
	assert.NotContains(t, fmt.Sprint(files), "hunter")
	assert.Regexp(t, `3: \*+\n.*4: hostssl all all 192.0.2.0/24 md5\n.*5: local all all peer`, files["pg_hba.conf"])
}

func TestFreeTextsOfTheCIBAreHidden(t *testing.T) {
	n := newNode(t, "", "")
	n.Write("now.cib", `<cib><configuration><nodes><node id="1" uname="n1" description="root has hunter">`+
		`<instance_attributes>`+pair("site", "east")+`</instance_attributes></node></nodes><resources><template>`+
		`<instance_attributes>`+pair("word", "hunter")+pair("via", "bob:huntress@h")+`</instance_attributes></template>`+
		`</resources><alerts><alert><recipient value="hunter"/></alert></alerts></configuration></cib>`)
	n.put("/var/log/pacemaker/pacemaker.log", time.Now().Format(time.Stamp)+" huntress "+pair("word", "hunter")+"\n")
	_, files := n.report()
	assert.NotContains(t, files["cib.xml"]+files["logs/pacemaker.log"], "hunt")
	assert.Contains(t, files["cib.xml"], `"east"`)
}

func TestOrdinaryValuesStayReadable(t *testing.T) {
	const message = "FATAL:  password authentication failed on pgnode-01 and remote-02 in /srv/pg15data after 10000ms"
	ordinary := []string{
		`search_path = '"$user", public'`, "listen_addresses = '::1, 192.0.2.1'", "datestyle = 'iso, mdy'",
		`synchronous_standby_names = 'ANY 1 ("a", b)'`, "lc_time = 'en_US.UTF-8'", "ssl_ciphers = 'HIGH:!aNULL'",
		"pg_stat_statements.max = '10000'", "auto_explain.log_min_duration = '250ms'", "timezone = 'Etc/GMT+1'",
	}
	files := reportOf(t, pair("pcmk_host_list", "pgnode-01")+pair("auth", "password")+pair("lanplus", "1"),
		"archive_command = 'rsync -T /srv/pg15data -w 10000ms %p pgnode-01:/wal/%f'\n"+
			"primary_conninfo = 'host=remote-02'\n"+strings.Join(ordinary, "\n"), message)
	for _, line := range ordinary {
		assert.Contains(t, files["postgresql.conf"], line)
	}
	assert.Regexp(t, `(?s)"pgnode-01".*name="auth".*name="lanplus" value="1"`, files["cib.xml"])
	assert.Contains(t, files["logs/postgresql.log"], message)
}
