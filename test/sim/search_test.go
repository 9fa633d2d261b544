package sim

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// This file is "make sim". It is a test because synctest needs one.

var (
	searchFor = flag.Duration("for", 0, "play seeds for so long, with a unit: 90s, 10m, 1h")
	runs      = flag.Uint64("runs", 0, "play so many seeds")
	firstSeed = flag.Uint64("seed", 0,
		"the first seed, by default from the clock; without -for and -runs, the one seed to replay")
	workers   = flag.Int("workers", runtime.NumCPU(), "how many seeds are played at a time")
	keepGoing = flag.Bool("keep-going", false, "go on after a violation")
	digests   = flag.Bool("digests", false, "print each seed's digest of the agent's calls")
	shrink    = flag.Bool("shrink", true, "leave out the faults that a violation does not need")
	detail    = flag.Int("detail", 0, "of a replay: 1 adds each action and the agent's log, 2 each call")
	planFile  = flag.String("plan", "",
		"play the plan in this file instead of a seed's; -seed and -runs then vary only its timing")
	saveDir   = flag.String("save", "", "write the plan of each violation to this directory")
	with      = flag.String("with", "", "play only the seeds that have one of these features, such as delayed,site")
	loseShare = flag.Float64("lose-state", stateLossShare, "the share of the seeds that lose state files, from 0 to 1")
	early     = flag.Bool("confirm-early", false, "give each seed a first level of fencing, and many episodes for it")
	isWorker  = flag.Bool("worker", false, "play the seeds on standard input; for the search itself")
)

// reportLines is how much of the timeline a search prints.
const reportLines = 60

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // the heap is small, and nearly all of it garbage
	go holdStack(512)
	m.Run()
}

// holdStack blocks for good with that many kB on its stack. Go gives a new goroutine the average stack of those that
// exist, and growing a smaller one in each action takes a twentieth of a search.
func holdStack(kB int) byte {
	var frame [1024]byte
	if kB == 0 {
		select {}
	}
	frame[kB%len(frame)] = holdStack(kB - 1)
	return frame[0]
}

// outcome is what a worker answers for a seed.
type outcome struct {
	Counts  Counts
	Digest  uint64
	Report  string // of a violation
	Outside bool   // that violation needs a fault outside the fault model
}

func TestSearch(t *testing.T) {
	switch {
	case *isWorker:
		work(t)
	case !givenAnyOf("for", "runs", "seed", "plan"):
		t.Skip("is run by make sim")
	default:
		if err := checkFlags(); err != nil {
			t.Fatal(err)
		}
		if givenAnyOf("for", "runs") {
			search(t)
		} else {
			replay(t)
		}
	}
}

func givenAnyOf(names ...string) (given bool) {
	flag.Visit(func(f *flag.Flag) { given = given || slices.Contains(names, f.Name) })
	return given
}

// checkFlags refuses what would play nothing or be ignored, and finds wrong paths before a long search depends on them.
func checkFlags() error {
	searches := givenAnyOf("for", "runs")
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q; write a flag's value as in -shrink=false", flag.Arg(0))
	case givenAnyOf("for") && *searchFor <= 0, givenAnyOf("runs") && *runs == 0, givenAnyOf("seed") && *firstSeed == 0,
		*workers < 1:
		return errors.New("-for, -runs, -seed and -workers must be greater than zero")
	case *early && *planFile != "":
		return errors.New("-confirm-early changes the plan of a seed; leave out -plan")
	case searches && givenAnyOf("detail"):
		return errors.New("-detail is for the replay of one seed or plan; leave out FOR and RUNS")
	case !searches && givenAnyOf("digests", "keep-going", "with", "workers"):
		return errors.New("-digests, -keep-going, -with and -workers are for a search; add FOR or RUNS")
	}
	return errors.Join(checkDetail(), checkFeatures(), checkPaths())
}

func wantedFeatures() []string {
	return strings.FieldsFunc(*with, func(r rune) bool { return r == ',' })
}

func checkFeatures() error {
	for _, name := range wantedFeatures() {
		if features[name] == nil {
			return fmt.Errorf("-with has %q; it takes %s", name, strings.Join(slices.Sorted(maps.Keys(features)), ", "))
		}
	}
	return nil
}

// isWanted reports whether -with lets a seed be played.
func isWanted(seed uint64) bool {
	return *with == "" || slices.ContainsFunc(wantedFeatures(), func(name string) bool {
		return features[name](drawPlan(seed))
	})
}

func checkDetail() error {
	if *detail < 0 || *detail > 2 {
		return fmt.Errorf("-detail is %d; it must be 0, 1 or 2", *detail)
	}
	return nil
}

func checkPaths() error {
	if *planFile != "" {
		if _, err := ReadPlan(*planFile); err != nil {
			return err
		}
	}
	if *saveDir != "" {
		return os.MkdirAll(*saveDir, 0o755)
	}
	return nil
}

// drawPlan returns the plan of a seed, as the flags have it.
func drawPlan(seed uint64) Plan {
	if *early {
		return planWithFirstLevel(seed, *loseShare)
	}
	return newPlan(seed, *loseShare)
}

// planFor returns the plan of a seed, or the one that -plan names.
func planFor(t *testing.T, seed uint64) Plan {
	if *planFile == "" {
		return drawPlan(seed)
	}
	plan, err := ReadPlan(*planFile)
	require.NoError(t, err)
	plan.Seed = cmp.Or(seed, plan.Seed)
	return plan
}

// playShrunk plays a seed, and shrinks and saves its plan if there is a violation. A search spends no time on shrinking
// one that needs a fault outside the fault model.
func playShrunk(t *testing.T, seed uint64) (whole, shrunk Result, outside bool) {
	play := func(p Plan) Result { return Play(t, p, Brief) }
	if whole = play(planFor(t, seed)); whole.Violation == nil {
		return whole, whole, false
	}
	shrunk = withinModel(whole, play)
	if outside = shrunk.Violation == nil; outside || !*shrink {
		shrunk = whole
	}
	if *shrink && (!outside || !*isWorker) {
		fmt.Printf("seed %d has a violation; shrinking its plan\n", whole.Plan.Seed) // a worker's output is not shown
		shrunk = Shrink(shrunk, play)
	}
	if *saveDir != "" {
		require.NoError(t, WritePlan(filepath.Join(*saveDir, fmt.Sprintf("%d.json", whole.Plan.Seed)), shrunk.Plan))
	}
	return whole, shrunk, outside
}

func replay(t *testing.T) {
	_, r, outside := playShrunk(t, *firstSeed)
	fmt.Print(Play(t, r.Plan, Detail(*detail)).Report(math.MaxInt))
	if outside {
		fmt.Println("the violation needs a fault outside the fault model")
	}
	if r.Violation != nil {
		t.Fail()
	}
}

// work answers on file descriptor 3, since package testing writes to standard output.
func work(t *testing.T) {
	seeds, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.NewFile(3, "answers"))
	for seed := uint64(0); seeds.Decode(&seed) == nil; {
		whole, shrunk, outside := playShrunk(t, seed)
		o := outcome{Counts: whole.Counts, Digest: whole.Digest, Outside: outside}
		if whole.Violation != nil {
			o.Report = shrunk.Report(reportLines)
		}
		require.NoError(t, answers.Encode(o))
	}
}

// searcher hands seeds to processes of one thread each. That is quicker than threads of one process, and a panic
// outside of an action's own goroutine, which ends the process, can be told with its seed.
type searcher struct {
	first, runs uint64 // no limit if runs is 0
	wanted      func(seed uint64) bool
	excuses     bool // a violation that needs a fault outside the fault model is counted apart
	began       time.Time
	taken       atomic.Uint64

	mu             sync.Mutex
	counts         Counts
	played, failed int
	confirmedIn    int      // so many seeds had an early confirmation
	outside        []uint64 // the seeds that are counted apart
	cpu            time.Duration
}

func search(t *testing.T) {
	s := searcher{first: cmp.Or(*firstSeed, uint64(time.Now().Unix())%1e6*1e6), runs: *runs, wanted: isWanted}
	s.excuses = *planFile == ""
	s.run(t)
}

func (s *searcher) run(t *testing.T) {
	s.began = time.Now()
	var running sync.WaitGroup
	for range *workers {
		running.Go(func() {
			for !s.over() {
				if err := s.useWorker(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	took, c := time.Since(s.began), s.counts
	fmt.Printf(
		"%d seeds from %d: %d faults, %d failovers, %d switchovers, %d takeovers, %d commits, %s of simulated time\n",
		s.played, s.first, c.Faults, c.Failovers, c.Switchovers, c.Takeovers, c.Commits, c.Simulated.Round(time.Minute))
	fmt.Printf("%.0f failovers a minute with %d workers, %s of CPU time each; %d violations in %s\n",
		float64(c.Failovers)/took.Minutes(),
		*workers, (s.cpu / time.Duration(max(1, c.Failovers))).Round(time.Millisecond), s.failed,
		took.Round(time.Second))
	fmt.Printf("%d early confirmations in %d seeds, %d of them while the old primary still ran\n", c.Confirmed,
		s.confirmedIn, c.Outlived)
	if s.excuses {
		slices.Sort(s.outside)
		fmt.Printf("%d seeds need a fault outside the fault model, and are counted apart: %v\n", len(s.outside),
			s.outside)
	}
	if s.failed > 0 {
		t.Fail()
	}
}

func (s *searcher) over() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed > 0 && !*keepGoing || *searchFor > 0 && time.Since(s.began) > *searchFor ||
		s.runs > 0 && s.taken.Load() >= s.runs
}

// seedLimit bounds one seed, with its shrinking. Simulated time stands still for good if a goroutine waits for a
// sync.Mutex whose holder is in a call.
const seedLimit = 10 * time.Minute

// useWorker starts a worker, and gives it seeds until the search is over or the worker has ended.
func (s *searcher) useWorker() error {
	answers, theirEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer answers.Close()
	var output bytes.Buffer
	cmd := exec.Command(os.Args[0], "-test.run=^TestSearch$", "-worker",
		"-shrink="+strconv.FormatBool(*shrink), "-plan="+*planFile, "-save="+*saveDir,
		fmt.Sprint("-lose-state=", *loseShare), fmt.Sprint("-confirm-early=", *early))
	cmd.Env, cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = append(os.Environ(), "GOMAXPROCS=1"), []*os.File{theirEnd},
		&output, &output
	seeds, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if theirEnd.Close(); err != nil {
		return err
	}
	seed, err := s.feed(seeds, answers)
	if seeds.Close(); err != nil {
		_ = cmd.Process.Signal(syscall.SIGQUIT) // which has it print its goroutines
	}
	_ = cmd.Wait()
	if err != nil {
		s.add(seed, outcome{
			Report: fmt.Sprintf("seed %d: the simulation has crashed or hangs (%v):\n%.6000s\n", seed, err, &output),
		})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return nil
}

// feed returns an error, and the seed, if the worker does not answer.
func (s *searcher) feed(seeds io.Writer, answers *os.File) (uint64, error) {
	decoder := json.NewDecoder(answers)
	for !s.over() {
		index := s.taken.Add(1) - 1
		if s.runs > 0 && index >= s.runs {
			break
		}
		seed := s.first + index
		if !s.wanted(seed) {
			continue
		}
		fmt.Fprintln(seeds, seed)
		_ = answers.SetReadDeadline(time.Now().Add(seedLimit))
		var o outcome
		if err := decoder.Decode(&o); err != nil {
			return seed, err
		}
		s.add(seed, o)
	}
	return 0, nil
}

func (s *searcher) add(seed uint64, o outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.played++
	s.confirmedIn += min(1, o.Counts.Confirmed)
	s.counts.Add(o.Counts)
	if *digests {
		fmt.Printf("digest %d %016x\n", seed, o.Digest)
	}
	if o.Outside && s.excuses {
		s.outside = append(s.outside, seed)
	} else if o.Report != "" {
		s.failed++
		again := fmt.Sprintf("make sim SEED=%d", seed)
		if *planFile != "" {
			again += fmt.Sprintf(" SIMFLAGS=%q", "-plan "+*planFile)
		} else if givenAnyOf("lose-state", "confirm-early") {
			again += fmt.Sprintf(` SIMFLAGS="-lose-state=%v -confirm-early=%t"`, *loseShare, *early)
		}
		fmt.Printf("%sfound after %s; to replay it: %s\n\n", o.Report, time.Since(s.began).Round(time.Second), again)
	}
}
