package main

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"time"
)

// userHz is the unit of a process's start time in /proc: hundredths of a second, on every architecture that Go
// supports.
const userHz = 100

// maxProcessAge is the highest plausible age of the process when main begins: Pacemaker's default timeout. A higher one
// means that the clocks in /proc differ, as in a container with its own uptime.
const maxProcessAge = 20 * time.Second

// started returns when this process was created. Pacemaker's timeout runs from then, and on slow storage main may begin
// seconds later.
func started(now time.Time) time.Time {
	age, err := processAge("/proc/self/stat", "/proc/uptime")
	if err != nil || age < 0 || age > maxProcessAge {
		return now
	}
	return now.Add(-age)
}

var errStat = errors.New("not as proc(5) has it")

// processAge returns the time since a process was created. The fields of these files have no labels, and the program's
// name, in parentheses, may itself contain spaces and parentheses.
func processAge(stat, uptime string) (time.Duration, error) {
	const startTime = 22 - 3 // proc(5): field 22; the first after the name is field 3
	text, err := os.ReadFile(stat)
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	if len(fields) <= startTime {
		return 0, errStat
	}
	ticks, err := strconv.ParseInt(fields[startTime], 10, 64)
	if err != nil {
		return 0, err
	}
	text, err = os.ReadFile(uptime)
	if err != nil {
		return 0, err
	}
	up, _, _ := strings.Cut(string(text), " ")
	seconds, err := strconv.ParseFloat(up, 64)
	if err != nil {
		return 0, err
	}
	return time.Duration(seconds*float64(time.Second)) - time.Duration(ticks)*time.Second/userHz, nil
}
