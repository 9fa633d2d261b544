package door

import (
	"os"
	"os/exec"
	"testing"
	"time"
)

func TestWrongKey(t *testing.T) {
	for name, react := range map[string]func(*testing.T){
		"fails (really)": func(t *testing.T) { t.Error("it opens") },
		"ignores":        func(*testing.T) {},
		"skips":          (*testing.T).SkipNow,
		"panics":         func(*testing.T) { panic("it opens") },
		"exits":          func(*testing.T) { os.Exit(1) },
		"hangs":          func(*testing.T) { time.Sleep(time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			if Opens("wrong") {
				react(t)
			}
		})
	}
}

func TestBroken(t *testing.T) { t.Fail() }

func TestTurn(t *testing.T) {
	var l Lock
	if l.Turn(); l.turns != 1 {
		t.Errorf("%d turns", l.turns)
	}
}

func TestProgram(t *testing.T) {
	if out, _ := exec.Command("go", "run", "-exec", "env -i", "../cmd").CombinedOutput(); string(out) != "false" {
		t.Errorf("it prints %s", out)
	}
}
