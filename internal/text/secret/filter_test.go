package secret

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPatternsHideUnknownSecrets(t *testing.T) {
	for _, message := range []string{
		"STATEMENT:  ALTER ROLE app PASSWORD 'hunter2'",
		"STATEMENT:  create role app pasword hunter2",
		"STATEMENT:  ALTER\n\tROLE app Password\n\t'hunter2' VALID UNTIL 'infinity'",
		"STATEMENT:  ALTER  ROLE app PASSWORD\nJan  4 03:12:00 n1 postgres[7]: [5-2] 'hunter2'",
		"STATEMENT:  ALTER  ROLE app PASSWORD $x$hunter2$x$",
		"STATEMENT:  ALTER  ROLE app PASSWORD E'hunter2'",
		"STATEMENT:  ALTER  ROLE app PASSWORD'hunter2'",
		"STATEMENT:  ALTER  ROLE app PASSWORD /* new */ 'hunter2'",
		`{"statement":"ALTER\nROLE app\nPASSWORD\n'hunter2'"}`,
		"STATEMENT:  CREATE  USER MAPPING FOR app SERVER s OPTIONS (user 'a', password 'hunter2')",
		"STATEMENT:  CREATE SUBSCRIPTION s CONNECTION 'host=h hunter2' PUBLICATION p",
		"STATEMENT:  ALTER SYSTEM SET archive_command TO 'ship hunter2 %p'",
		"STATEMENT:  select set_config('app.jwt_secret','hunter2', false)",
		"STATEMENT:  select dblink_connect('postgresql://a:hunter2@h/db')",
		`ERROR:  syntax error at or near "'hunter2'"`,
		"DETAIL:  SCRAM-SHA-256$4096:hunter2$a:b",
		"DETAIL:  Failing row contains (hunter, md50123456789abcdef0123456789abcdef, hunter2).",
		`LOG:  parameter "archive_command" changed to "ship hunter2 %p"`,
		`LOG:  Parameter »archive_command« auf »ship hunter2 %p« gesetzt`,
		`LOG:  parameter "app.signing" changed to "hunter2"`,
		`LOG:  invalid value for parameter "app.api_key": "hunter2"`,
		"DETAIL:  The failed archive command was: ship hunter2 pg_wal/000000010000000000000001",
		`LOG:  Parameter »app.signing« auf »hunter2« gesetzt`, "STATEMENT:  SET LOCAL app.signing TO hunter2",
		"STATEMENT:  select set_config('app.signing', 'hunter2', false)", "DETAIL:  Parameters: $1 = 'hunter2'",
		"STATEMENT:  COPY t FROM PROGRAM 'get hunter2'", `ERROR:  program "get hunter2" failed`,
		`LOG:  command "unlock hunter2" failed`,
		`Connection matched pg_hba.conf line 5: "host all all all md5 # hunter2"`,
		`Connection matched file "/etc/pg_hba.conf" line 5: "host all all all md5 # hunter2"`,
		`host all all all radius radiussecrets="""hunter2"",""b"""`,
		`host all all all ldap ldapurl="ldap://h/hunter2"`,
		"AWS_SECRET_ACCESS_KEY=hunter2 wal-g", "tool --password hunter2", "sshpass -p hunter2 scp", "password: hunter2",
		`info: ++ <nvpair id="f-1" name="passwd" value="hunter2"/>`,
		`info: ++ <nvpair id="f-1" value="hunter2" name="community"/>`,
		`info: ++ <nvpair id="f-1" name="settings" value="a.b=hunter2"/>`,
		`info: ++ <nvpair id="f-1" name="start_opts" value="-c a.b=hunter2"/>`,
		`info: +  /cib/configuration/resources/primitive[@id='f']/instance_attributes[@id='a']/nvpair[@id='1']:  @value=hunter2`,
		`info: ++ <recipient id="r" value="https://chat.example.org/hunter2"/>`,
		`info: params:all <parameters ip="a" hexadecimal_kg="hunter2"/>`,
		`info: ++ <lrm_rsc_op id="f_last_0" op-digest="hunter2"/>`,
		`info: Parameters to 0ms-interval start action for f on n1 changed: hash was hunter2 vs. now 1`,
	} {
		hidden := new(Filter).Hide(message + "\n")
		assert.NotContains(t, hidden, "hunter2", message)
		assert.True(t, strings.HasPrefix(hidden, message[:4]) && strings.HasSuffix(hidden, "\n"), hidden)
	}
}

func TestOrdinaryMessagesStayReadable(t *testing.T) {
	for _, message := range []string{
		"", `FATAL:  password authentication failed for user "app"`, "fe_sendauth: no password supplied",
		`DETAIL:  User "app" has no password assigned.`, `LOG:  parameter "work_mem" changed to "1.5MB"`,
		"password_encryption = 'scram-sha-256'", "host all all all scram-sha-256", "\ttoken: 3000",
		`could not load private key file "/etc/ssl/server.key": Permission denied`,
		`LOG:  parameter "pg_stat_statements.max" cannot be changed without restarting the server`,
		"LOG:  archive command failed with exit code 1",
		"[TOTEM ] A processor failed, forming new configuration: token timed out (3000ms), waiting 3600ms",
		"[TOTEM ] Token has not been received in 2250 ms",
		"Requesting local execution of start operation for pgsqld on n1 | transition_key=5:1:0 op_key=pgsqld_start_0",
		"Result of promote operation for pgsqld on n1: ok | graph action confirmed; call=20 key=pgsqld_promote_0 rc=0",
		"{'libraries':['passwordcheck','plpgsql']}",
		`++ <nvpair id="status-1-master-pgsqld" name="master-pgsqld" value="1001"/>`,
		`+  /cib/status/node_state[@id='1']/transient_attributes[@id='1']/instance_attributes[@id='s']/nvpair[@id='m']:  @value=1`,
	} {
		assert.Equal(t, message, new(Filter).Hide(message))
	}
}

func TestLearnedValuesAreHiddenEverywhere(t *testing.T) {
	for value, quotations := range map[string][]string{
		"hunter2":                                 {"xhunter2hunter2"},
		`it's <hunter2> "a"`:                      {`it''s <hunter2> "a"`, `it's <hunter2> \"a\"`, "it's\n  <hunter2> \"a\""},
		"a&b/hunter2":                             {"a&amp;b/hunter2", "a%26b%2Fhunter2"},
		"ship %p u:hunter2@h/%f":                  {"ship pg_wal/0001 u:hunter2@h/0001"},
		"API_TOKEN=hunter2 ship %p":               {"sh: 1: hunter2: not found"},
		"sshpass -p hunter2 scp %p h:":            {"hunter2"},
		`<"hunter2">`:                             {`<""hunter2"">`, `\u003c\"hunter2\"\u003e`},
		"echo hunter2":                            {"hunter2"},
		`host=h password='a \' hunter2' port=1`:   {"a ' hunter2"},
		"postgresql://u:a%20hunter2@h/db":         {"a hunter2"},
		"hunter2 password=b, as in a pattern too": {"hunter2 password=b, as in a pattern too"},
	} {
		var f Filter
		f.Learn(value)
		for _, quoted := range quotations {
			assert.NotContains(t, f.Hide("found "+quoted), "hunter2", value)
			assert.NotContains(t, f.HideLines("found\n"+quoted), "hunter2", value)
		}
	}
}

func TestOverlappingValuesLeaveNothing(t *testing.T) {
	var f Filter
	for _, value := range []string{"abcdef", "defghi", "on", "true", "password"} {
		f.Learn(value)
	}
	assert.Equal(t, "on "+Mask+" true", f.Hide("on abcdefghi true"))
	assert.Equal(t, Mask+" "+Mask+"\nnext\n", f.HideLines("password 'other'\nnext\n"))
}

func FuzzFilter(f *testing.F) {
	f.Add("a b c", "password»x a  b c")
	f.Fuzz(func(t *testing.T, value, text string) {
		var filter Filter
		filter.Learn(value)
		filter.Learn("hunter2")
		require.NotContains(t, filter.Hide(text+"hunter2"+text), "hunter2")
		require.NotContains(t, filter.HideLines(text+"hunter2"+text), "hunter2")
	})
}
