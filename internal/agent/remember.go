package agent

import (
	"reflect"
	"sync"
)

// recollection is the memory of one action. It is read from its file when it is first asked for, and
// written when the action ends, if anything has changed. What another process needs, or what must not be
// lost with an action that is killed, is written at once.
type recollection struct {
	mu     sync.Mutex
	read   bool
	before memory // what stands in the file, as far as this action knows
	now    memory
}

func (a *agent) memoryFile() file { return a.file(".json") }

// readMemory returns an empty memory when there is none, or none that can be read.
func readMemory(f file) memory {
	var m memory
	if f.read(&m) != nil {
		return memory{}
	}
	return m
}

// remembered is what this action knows from those before it, and what it has learned itself.
func (a *agent) remembered() memory {
	var m memory
	a.remember(func(now *memory) { m = *now })
	return m
}

// remember changes the memory. The next action has it when this one has ended.
func (a *agent) remember(change func(*memory)) {
	r := &a.memory
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.read {
		r.before = readMemory(a.memoryFile())
		r.now, r.read = r.before, true
	}
	change(&r.now)
}

// rememberNow is for what is to be known even if this action is killed.
func (a *agent) rememberNow(change func(*memory)) {
	a.remember(change)
	a.keepMemory()
}

// keepMemory writes down what has changed. A failure costs questions to the cluster at the next monitors
// and nothing else.
func (a *agent) keepMemory() {
	if err := a.writeMemory(); err != nil {
		a.log.Debugf("cannot write %s: %v", a.memoryFile().path, err)
	}
}

// writeMemory leaves what another process of the agent has written meanwhile.
func (a *agent) writeMemory() error {
	r, f := &a.memory, a.memoryFile()
	r.mu.Lock()
	defer r.mu.Unlock()
	if reflect.DeepEqual(r.now, r.before) {
		return nil
	}
	m := merged(readMemory(f), r.before, r.now)
	if err := f.replace(m); err != nil && f.overwrite(m) != nil {
		return err
	}
	r.before, r.now = m, m
	return nil
}

// merged is the latest memory with what has changed between the other two. The later record of the cluster
// is kept, whoever has seen it.
func merged(latest, before, now memory) memory {
	result, old, changed := latest, reflect.ValueOf(before), reflect.ValueOf(now)
	for _, f := range reflect.VisibleFields(changed.Type()) {
		if value := changed.FieldByIndex(f.Index); !f.Anonymous && !reflect.DeepEqual(value.Interface(), old.FieldByIndex(f.Index).Interface()) {
			reflect.ValueOf(&result).Elem().FieldByIndex(f.Index).Set(value)
		}
	}
	if latest.Record != "" && (now.Record == "" || newer(latest.Record, now.Record)) {
		result.Record, result.Recorded = latest.Record, latest.Recorded
	}
	return result
}

// forget is for an action after which the instance is another one. What the cluster shows of the node is
// kept, and what a start was to mend.
func (a *agent) forget() {
	kept := a.remembered().keptByStart()
	kept.InTouch = kept.InTouch && a.staysInTouch()
	a.memoryFile().remove()
	a.memory.mu.Lock()
	a.memory.before, a.memory.now = memory{}, kept
	a.memory.mu.Unlock()
	a.keepMemory()
}
