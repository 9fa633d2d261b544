package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// fakePostgres has some of PostgreSQL's format strings.
var fakePostgres = strings.Join([]string{
	"statement: %s", `invalid input syntax for type %s: "%s"`, "Key %s already exists.", "%s: %s", "starting %s",
	"Failed process was running: %s", "%s (PID %d) was terminated by signal %d: %s", "%s(%s) failed: %m",
	"could not receive data from WAL stream: %s", "requested WAL segment %s has already been removed",
	`invalid value for parameter "%s": "%s"`, "writing block %u of relation %s", `SQL statement "%s"`,
	`syntax error in file "%s" line %u, near token "%s"`,
	`could not open file "%s" for reading: %m`, "\x02-database system is shut down",
}, "\x00")

func TestOnlyTheServersOwnWordsAreKept(t *testing.T) {
	n, now := newNode(t, "", ""), time.Now()
	n.put("/bin/postgres", fakePostgres)
	n.put("/pg/conf.d/a.conf", "archive_command = '/bin/cp %p /wal'")
	log, kept := "cp: cannot stat\nalice: a row\n", []string{"cp: cannot stat\n"}
	for line, own := range map[string]string{
		"LOG:  database system is shut down":                                                                        "",
		"LOG:  starting PostgreSQL 15.1":                                                                            "",
		"LOG:  server process (PID 7) was terminated by signal 9: Killed":                                           "",
		`FATAL:  invalid value for parameter "work_mem": "much"`:                                                    "",
		`LOG:  syntax error in file "a" line 3, near token "alice"`:                                                 `file "a" line 3, near token`,
		"LOCATION:  exec_simple_query, postgres.c:1059":                                                             "",
		`ERROR:  invalid value for parameter "work_mem": "alice"`:                                                   `"********": "********"`,
		`ERROR:  22P02: invalid input syntax for type a: "alice" at character 8`:                                    "22P02: invalid input syntax",
		"ERROR:  invalid input syntax for type a: \"alice\n\talice\"":                                               "ERROR:  ********",
		"DETAIL:  Key (mail)=(alice) already exists.":                                                               "Key ******** already exists.",
		"DETAIL:  Failed process was running: select 'alice'":                                                       "was running: ********",
		"LOG:  statement: alice (PID 1) was terminated by signal 9: a":                                              "statement: ********",
		"STATEMENT:  requested WAL segment alice has already been removed":                                          "STATEMENT:  ********",
		"LOG:  statement: a\n\trequested WAL segment alice has already been removed":                                "statement: ********",
		"CONTEXT:  writing block 1 of relation base/1\n\tSQL statement \"alice\"":                                   "base/1\n\tSQL statement",
		`ERROR:  could not open file "alice" for reading: No such file`:                                             "could not open file",
		"LOG:  starting a job for alice":                                                                            "LOG:  starting ********",
		"ERROR:  charge(alice) failed: declined":                                                                    ") failed: ********",
		"alice@shop ERROR:  no money":                                                                               "[7] ERROR:  ********",
		"FATAL:  could not receive data from WAL stream: ERROR:  requested WAL segment 01 has already been removed": "",
		"ERROR:  could not receive data from WAL stream: ERROR:  no alice":                                          "stream: ERROR:  ********",
		"ERROR:  could not receive data from WAL stream: FEHLER:  no alice":                                         "stream: FEHLER:  ********",
	} {
		if own == "" {
			own = serverLine(now, line)
		}
		log, kept = log+serverLine(now, line), append(kept, own)
	}
	log += serverLine(now, "LOG:  starting PostgreSQL for alice") +
		serverLine(now, "HINT:  a") + serverLine(now, "CONTEXT:  PL/pgSQL function f() line 1 at RAISE")
	n.put("/pg/log/postgresql-1-2-3_4.log", serverLine(now, "LOG:  first")+log)
	n.put("/agent/db.log", serverLine(now, "LOG:  first")+log)
	_, files := n.report()
	assert.NotContains(t, fmt.Sprint(files), "alice")
	for _, own := range kept {
		assert.Contains(t, files["logs/postgresql.log"], own)
	}
	_, files = n.report("--with-user-data")
	assert.Contains(t, files["logs/postgresql.log"], "Key (mail)=(alice) already exists.")
}

func TestASharedLogHasOnlyTheServersOwnWords(t *testing.T) {
	n, log := newNode(t, "", ""), ""
	n.put("/bin/postgres", fakePostgres)
	for _, line := range []string{
		"postgres[7]: [5-1] [7] LOG:  statement: select 'alice", "pacemakerd[3]: notice: between",
		"postgres[7]: [5-2] #011alice", "postgres[7]: [5-3] alice ERROR:  alice", "postgres[7]: [2] alice",
		"postgres[7]: LOG:  database system is shut down#012#011alice#012STATEMENT:  alice",
		"postgres[7]: LOG:  statement: select\n      alice: 1", "renamed[7]: [6-1] LOG:  alice",
		"kernel: postgres[7]: segfault at 0",
	} {
		log += time.Now().Format(time.Stamp) + " n1 " + line + "\n"
	}
	n.put("/var/log/syslog", log)
	n.put("/usr/bin/journalctl", "#!/bin/sh\n/bin/cat "+n.root+"/var/log/syslog")
	_, files := n.report()
	assert.NotContains(t, fmt.Sprint(files), "alice")
	for _, name := range []string{"logs/syslog.log", "logs/journal.log"} {
		assert.Regexp(t, `(?s)notice: between\n.*system is shut down\n.*segfault at 0\n`, files[name])
	}
}

func TestWithoutTheBinaryNoMessageIsKept(t *testing.T) {
	n := newNode(t, "", "")
	n.put("/pg/log/postgresql-1-2-3_4.log", serverLine(time.Now(), "ERROR:  no alice"))
	v, files := n.report()
	assert.Contains(t, files["logs/postgresql.log"], "ERROR:  ********\n")
	assert.Contains(t, fmt.Sprint(v.Missing), "the wording of PostgreSQL's messages")
}
