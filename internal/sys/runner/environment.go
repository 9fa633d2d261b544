package runner

import (
	"os"
	"slices"
	"strings"
)

// searchPath is the PATH for programs that the started programs run themselves.
const searchPath = "PATH=/usr/sbin:/usr/bin:/sbin:/bin"

// environment builds a program's whole environment. Nothing is inherited, unless a Cmd says
// so: what the cluster manager's environment holds (PG*, LANG, LD_*, TZ) must change
// neither what a tool does nor the language it answers in.
func environment(u *User, inherited, extra []string) []string {
	env := []string{"LC_ALL=C", searchPath}
	if inherited != nil {
		env = slices.Clone(inherited)
	}
	if u != nil {
		env = append(env, "HOME="+u.Home, "USER="+u.Name, "LOGNAME="+u.Name)
	} else {
		env = append(env, "HOME=/")
	}
	return append(env, extra...)
}

// privateVariables are the prefixes of variables meant for this process alone: those that Pacemaker sets for its
// agents, and systemd for a service (systemd.exec(5)).
var privateVariables = []string{
	"OCF_", "PCMK_", "HA_", "CRM_", "CIB_", "NOTIFY_SOCKET=", "LISTEN_", "WATCHDOG_", "MAINPID=", "MANAGERPID=",
	"INVOCATION_ID=", "JOURNAL_STREAM=", "SYSTEMD_EXEC_PID=", "MEMORY_PRESSURE_", "FDSTORE=", "CREDENTIALS_DIRECTORY=",
}

// localDirs are the directories in which systemd looks for the programs of a service. An administrator's own programs,
// such as a backup tool, are usually in the first two.
var localDirs = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// Inherited returns this process's environment for a program that normally inherits its caller's. Variables meant for
// this process alone are removed, and PATH includes at least the directories of a systemd service.
func Inherited() []string {
	env := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		return strings.HasPrefix(entry, "PATH=") ||
			slices.ContainsFunc(privateVariables, func(start string) bool { return strings.HasPrefix(entry, start) })
	})
	var dirs []string
	for _, dir := range append(strings.Split(os.Getenv("PATH"), ":"), localDirs...) {
		if dir != "" && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return append(env, "PATH="+strings.Join(dirs, ":"))
}

// Variable returns the value of a variable in env, which has the form of os.Environ. As for a program that gets
// env, the last one counts.
func Variable(env []string, name string) string {
	for _, kv := range slices.Backward(env) {
		if v, found := strings.CutPrefix(kv, name+"="); found {
			return v
		}
	}
	return ""
}
