# The targets that a person uses are listed by "make help".

GO       ?= go
DESTDIR  ?=
OCF_ROOT ?= /usr/lib/ocf

export CGO_ENABLED = 0

# Programs, tests and the linter have the same flags, so that each package is compiled once. Every link drops the debug
# information anyway. "make install" may have no Go.
BUILD_FLAGS ?= -trimpath -gcflags=all=-dwarf=false
export GOFLAGS := $(filter-out $(BUILD_FLAGS),$(shell $(GO) env GOFLAGS 2>/dev/null)) $(BUILD_FLAGS)

# The compiler and the linter spend less time on collecting garbage.
check lint test: export GOGC ?= 300

# Property tests draw the same cases in every run. RAPID_SEED=0 draws new ones.
export RAPID_SEED ?= 1

# A tool's version is part of its file's name, so that a changed pin in tools/go.mod builds it anew.
LINT_MODULE  := github.com/golangci/golangci-lint/v2
LINT_VERSION := $(shell awk '$$1 == "$(LINT_MODULE)" { print $$2; exit }' tools/go.mod)
LINT         := .cache/bin/golangci-lint-$(LINT_VERSION)

# A module of its own, beside the linter's (docs/dev/design.md).
NFPM_MODULE  := github.com/goreleaser/nfpm/v2
NFPM_VERSION := $(shell awk '$$1 == "$(NFPM_MODULE)" { print $$2; exit }' tools/nfpm/go.mod)
NFPM         := .cache/bin/nfpm-$(NFPM_VERSION)

ACTIONLINT_MODULE  := github.com/rhysd/actionlint
ACTIONLINT_VERSION := $(shell awk '$$1 == "$(ACTIONLINT_MODULE)" { print $$2; exit }' tools/actionlint/go.mod)
ACTIONLINT         := .cache/bin/actionlint-$(ACTIONLINT_VERSION)

# What packages and releases are made in, and the version of every build.
DIST    ?= dist
KEY     :=
VERSION ?= $(shell tools/version.sh)

BUILD = $(GO) build -trimpath -buildvcs=auto -ldflags='-s -w -X main.packaged=$(VERSION)'

# The agent has this version of Go's cryptographic module, because later ones make each action map 32 MB more
# (docs/dev/design.md). cmd/pgsqlms turns the FIPS mode off again.
AGENT_ENV = GOFIPS140=v1.0.0

# How long each fuzz target runs. A number of executions and not a time, because "go test" sometimes takes the end of
# the time for a failure.
FUZZTIME ?= 20000x

.DEFAULT_GOAL := build

# One lab at a time: they time what happens in them.
.NOTPARALLEL:

##@ Use

.PHONY: build
## build bin/pgsqlms, the agent, and bin/lab, the cluster to try it in
build:
	$(AGENT_ENV) $(BUILD) -o bin/pgsqlms ./cmd/pgsqlms
	$(BUILD) -o bin/lab ./test/cmd/lab

bin/pgsqlms:
	$(AGENT_ENV) $(BUILD) -o $@ ./cmd/pgsqlms

# Whatever is in bin/ is installed, without building it again: root's environment often has no Go. The agent's file is
# replaced in one step, since Pacemaker may run it at any moment; it takes no notice of names that begin with a dot.
AGENT_DIR   = $(DESTDIR)$(OCF_ROOT)/resource.d/heartbeat
COMMAND_DIR = $(DESTDIR)/usr/sbin
UNIT_DIR    = $(DESTDIR)/usr/lib/systemd/system

.PHONY: install
## install the agent below $(DESTDIR)/usr/lib/ocf, links to it in $(DESTDIR)/usr/sbin, and drop-ins for Pacemaker's
## unit and needrestart
install: bin/pgsqlms
	install -d -m 0755 "$(AGENT_DIR)"
	install -m 0755 bin/pgsqlms "$(AGENT_DIR)/.pgsqlms.new"
	mv -f "$(AGENT_DIR)/.pgsqlms.new" "$(AGENT_DIR)/pgsqlms"
	ln -f "$(AGENT_DIR)/pgsqlms" "$(AGENT_DIR)/pgsqlms-ip"
	install -d -m 0755 "$(COMMAND_DIR)"
	ln -sfn "$(OCF_ROOT)/resource.d/heartbeat/pgsqlms" "$(COMMAND_DIR)/pgsqlms"
	ln -sfn "$(OCF_ROOT)/resource.d/heartbeat/pgsqlms" "$(COMMAND_DIR)/fence_pgsqlms"
	install -D -m 0644 packaging/pgsqlms-pacemaker.conf "$(UNIT_DIR)/pacemaker.service.d/10-pgsqlms.conf"
	install -D -m 0644 packaging/pgsqlms-pacemaker.conf "$(UNIT_DIR)/pacemaker_remote.service.d/10-pgsqlms.conf"
	install -m 0644 packaging/pgsqlms-watchdog-test.service "$(UNIT_DIR)"
	install -D -m 0644 packaging/pgsqlms-needrestart.conf "$(DESTDIR)/etc/needrestart/conf.d/10-pgsqlms.conf"
	[ -n "$(DESTDIR)" ] || PGSQLMS_AGENT_DIR="$(AGENT_DIR)" sh packaging/postinstall.sh

.PHONY: packages
## make the deb and the rpm for this machine's architecture, in dist/
packages: $(NFPM)
	rm -rf $(DIST)
	@$(MAKE) --no-print-directory package-$(shell $(GO) env GOARCH)

.PHONY: release
## make packages and archives for amd64 and arm64, and their checksums, in an empty dist/; with KEY, a key of
## gpg, dist/ is also a signed repository for apt and dnf
release:
	KEY="$(KEY)" tools/repositories.sh --check
	rm -rf $(DIST)
	@$(MAKE) --no-print-directory package-amd64 package-arm64
	GO="$(GO)" VERSION="$(VERSION)" KEY="$(KEY)" tools/release.sh $(DIST) amd64 arm64

.PHONY: demo
## show failovers and switchovers on a real cluster, on this machine (root); KEEP=1 leaves it up
demo: root host-tools build
	$(BUILD) -o bin/demo ./test/cmd/demo
	bin/demo

##@ Develop

.PHONY: check
## the linter and "go test ./..."; needs no root
check: fmt-check lint unit

# The lab's tree is made beside the stages that do not need it. The cluster, which mostly waits, runs beside the last
# one.
.PHONY: test
## check, the guards with a real PostgreSQL, and a failover, a switchover and a restore (root, 6 min)
test: root host-tools build
	@bin/lab tree & tree=$$!; trap 'kill $$tree 2>/dev/null' EXIT; $(MAKE) --no-print-directory check && wait $$tree
	@$(MAKE) --no-print-directory -o build lab-quick & lab=$$!; \
		$(MAKE) --no-print-directory -o build realpg-quick; realpg=$$?; wait $$lab && exit $$realpg

parts = set -f; GO="$(GO)" exec tools/run-parts.sh $(1) tools/test-parts.sh $(2)
RELEASE_PARTS = $(or $(shell tools/test-parts.sh release),$(error tools/test-parts.sh names no part for a release))

# Parts that run beside each other share these files, so they are built first.
test-release test-some: root disk-space host-tools build failpoint-agent packages

.PHONY: test-release
## the parts of the tests that a release needs, unless they have passed on this commit (root, an hour)
test-release:
	@$(call parts,run,$(RELEASE_PARTS))

.PHONY: test-some
## the same for other parts, as in PARTS='race hosts-*' (root)
test-some:
	@$(call parts,run,$(or $(PARTS),$(error PARTS names no part; "make test-parts" lists them)))

.PHONY: test-parts
## list all parts of the tests
test-parts:
	@$(call parts,list,$(PARTS))

.PHONY: test-results
## show the table of test-release, or of PARTS, for this commit; fail unless all have passed
test-results:
	@$(call parts,table,$(or $(PARTS),$(RELEASE_PARTS)))

.PHONY: guards
## take each guard out, and expect its test to fail (root); GUARDS names some
guards: root build
	$(GO) run ./test/cmd/guards $(GUARDS)

# What was measured takes hours, so it goes into a directory of its own each time, out of "make clean"'s way.
OUT ?= bench-out/$(shell date -u +%Y%m%dT%H%M%SZ)

.PHONY: bench
## measure the agent against its peers and the floor, on this machine (root, an hour); BENCHFLAGS are given to
## bin/bench, OUT is where its figures go
bench: root host-tools build packages
	$(BUILD) -o bin/bench ./test/cmd/bench
	out='$(OUT)'; bin/bench -json "$$out/bench.json" -markdown "$$out/bench.md" -svg "$$out/bench.svg" \
		-logs "$$out/logs" $(BENCHFLAGS)

# SCENARIOS names some (F1 F5), N is how often each is played. SEED, RUNS or FOR make it the random mode.
.PHONY: faults
## inject faults and check that nothing is lost, on this machine (root); SCENARIOS, N, SEED, RUNS, FOR as in
## docs/dev/faults.md; FAULTSFLAGS are given to bin/faults
faults: root host-tools build failpoint-agent
	$(BUILD) -o bin/faults ./test/cmd/faults
	bin/faults $(if $(N),-n $(N)) $(if $(SEED),-seed $(SEED)) $(if $(RUNS),-runs $(RUNS)) $(if $(FOR),-for $(FOR)) \
		$(FAULTSFLAGS) $(SCENARIOS)

# With SEED alone that seed is replayed. Otherwise seeds are played for a minute, or as FOR or RUNS say.
.PHONY: sim
## play random faults in the simulator; FOR, RUNS, SEED and SIMFLAGS as in docs/dev/simulator.md
sim:
	$(GO) test -c -o bin/sim ./test/sim
	bin/sim -test.run '^TestSearch$$' $(if $(SEED),-seed $(SEED)) $(if $(RUNS),-runs $(RUNS)) \
		$(if $(FOR),-for $(FOR),$(if $(SEED)$(RUNS),,-for 1m)) $(SIMFLAGS)

.PHONY: fmt
## format the Go files
fmt:
	gofmt -w $(GO_DIRS)

.PHONY: lint
## run the linter, which includes go vet
lint: $(LINT)
	$(LINT) run ./...

.PHONY: reference
## write docs/reference*.md, docs/dev/agent-internals.md and the manual pages anew from package metadata
reference:
	$(GO) run ./metadata/gen .

.PHONY: site
## build the manual as a site with a search, in site/; needs mdbook or micromamba
site:
	tools/site.sh site

.PHONY: recording
## record the README's failover anew, on an idle machine (root)
recording: root build
	tools/host-tools.sh termtosvg:termtosvg
	tools/recording.sh docs/failover.svg

.PHONY: clean
## remove what was built; the lab's cached tree stays
clean:
	rm -rf bin dist site .cache coverage.out

.PHONY: help
## show this
help:
	@awk -F : '/^##@ / { printf "\n%s\n", substr($$0, 5) } \
		/^## / { text = text substr($$0, 3); next } \
		/^[a-z-]+:/ && text != "" { printf "  %-15s%s\n", $$1, text } \
		{ text = "" }' $(firstword $(MAKEFILE_LIST))

##@ Single steps

GO_DIRS = cmd internal metadata test

.PHONY: fmt-check
## check that the Go files are formatted
fmt-check:
	@files=$$(gofmt -l $(GO_DIRS)) || exit; test -z "$$files" || \
		{ echo "not formatted, run \"make fmt\":" $$files >&2; exit 1; }

# Without shellcheck and pyflakes, which actionlint would use where they are installed: the result is the same on every
# machine.
.PHONY: workflow-check
## check the GitHub workflows
workflow-check: $(ACTIONLINT)
	$(ACTIONLINT) -shellcheck= -pyflakes= .github/workflows/*.yml

.PHONY: tidy-check
## check that go.mod is tidy
tidy-check:
	$(GO) mod tidy -diff

# TEST_TIMEOUT ends a package whose test hangs in spite of its own bound; its lab goes with it.
TEST_TIMEOUT ?= 2h

.PHONY: unit
## unit, property and black-box tests, the fuzz targets' seeds, the simulator's fixed seeds
unit:
	$(GO) test -vet=off -count=1 -timeout $(TEST_TIMEOUT) ./...
	$(GO) test -count=1 -tags failpoint ./internal/sys/failpoint

.PHONY: unprivileged
## "go test ./..." as an ordinary user, without network (root)
unprivileged: root host-tools
	GO="$(GO)" tools/unprivileged.sh go test ./...

# In the black-box tests, the detector would see only the fakes: the agent is a program of its own there. The
# simulator runs one goroutine at a time, by synctest.Wait. The detector misses that order for a goroutine that blocks
# in WaitGroup.Wait (Go 1.26), and reports races in the models.
.PHONY: race
## "go test ./..." with the race detector, except the black box and the simulator; needs a C compiler
race:
	CGO_ENABLED=1 PGSQLMS_FULL= $(GO) test -race -count=1 -timeout $(TEST_TIMEOUT) \
		$$($(GO) list ./... | grep -v -e /test/blackbox -e /test/sim)

.PHONY: grafana
## check the dashboard against Grafana's own definition
grafana:
	cd tools/grafana && $(GO) test -count=1 .

.PHONY: fuzz
## each fuzz target, for FUZZTIME (a number as 20000x, or a time as 5m)
fuzz:
	GO="$(GO)" tools/fuzz.sh $(FUZZTIME)

.PHONY: realpg
## tests with a real PostgreSQL, in the lab's tree (root)
realpg: root build
	GO="$(GO)" TEST_TIMEOUT="$(TEST_TIMEOUT)" tools/realpg.sh

.PHONY: realpg-quick
## those that test/guards/lists names (root)
realpg-quick: root build
	GO="$(GO)" TEST_TIMEOUT="$(TEST_TIMEOUT)" tools/realpg.sh quick

.PHONY: lab-quick
## a failover, a switchover and a restore in one cluster, and the flushes (root)
lab-quick: root build
	$(GO) test -tags lab -vet=off -count=1 ./test/flush
	$(GO) test -tags lab -vet=off -count=1 -timeout $(TEST_TIMEOUT) \
		-run '^TestFailoverSwitchoverAndRestore$$' ./test/e2e

.PHONY: lab-test
## all tests with a cluster, those of the packages, and the meta-data's validators (root); LABS names some groups
lab-test: root build failpoint-agent packages
	GO="$(GO)" TEST_TIMEOUT="$(TEST_TIMEOUT)" tools/lab-test.sh $(LABS)

# SLICE names some of the slices; "make matrix SLICE=list" lists them.
.PHONY: matrix
## the tests on other releases of Debian, PostgreSQL and Pacemaker, and beside PAF (root, hours); SLICE names some
matrix: root host-tools build failpoint-agent
	$(BUILD) -o bin/faults ./test/cmd/faults
	GO="$(GO)" tools/matrix.sh $(SLICE)

.PHONY: cookbook
## type the manual's procedures for clusters that were set up by hand, such as a migration (root)
cookbook: root host-tools build
	$(GO) test -tags lab,cookbook -count=1 -v -timeout $(TEST_TIMEOUT) -skip 'OnHosts$$' ./test/pages

.PHONY: soak
## run pgbench on busy CPUs in the quick start's cluster, where no node may be fenced (root, 25 min)
soak: root host-tools packages
	$(GO) test -tags lab,soak -count=1 -v -timeout $(TEST_TIMEOUT) -run '^TestLoadFencesNoNodeOnHosts$$' ./test/pages

GUESTS ?= n1

.PHONY: qemu
## type the quick start and its drill with the primary in QEMU, on Debian's kernel with a watchdog device (root,
## 30 min); GUESTS names the nodes that are guests
qemu: root packages
	tools/host-tools.sh qemu-system-x86_64:qemu-system-x86
	$(GO) test -tags lab,qemu -count=1 -v -timeout $(TEST_TIMEOUT) -run '^TestQuickStartOnGuests$$' ./test/pages \
		-guests '$(GUESTS)'

# For tests alone: it can be told to die at a named step.
.PHONY: failpoint-agent
failpoint-agent:
	$(AGENT_ENV) $(BUILD) -tags failpoint -o bin/pgsqlms-failpoint ./cmd/pgsqlms

# Git's state is in the version already; whether Go finds it depends on the kind of checkout, and would change the
# bytes.
# The binary is checked to be static, and without failpoints, before it is packed.
.PHONY: package-%
package-%: $(NFPM)
	$(AGENT_ENV) GOOS=linux GOARCH=$* $(GO) build -trimpath -buildvcs=false \
		-ldflags='-s -w -X main.packaged=$(VERSION)' -o $(DIST)/build/$*/pgsqlms ./cmd/pgsqlms
	$(GO) run ./test/cmd/static $* $(DIST)/build/$*/pgsqlms
	GO="$(GO)" VERSION="$(VERSION)" tools/packages.sh $* $(DIST)/build/$*/pgsqlms $(NFPM) $(DIST)

.PHONY: host-tools
## install what the lab needs on this machine, where apt-get is there
host-tools:
	tools/host-tools.sh

# Hosts see the file system of the lab's state, and "pgsqlms status" warns below datadir.LowPercent.
.PHONY: disk-space
disk-space:
	@dir=$${PGSQLMS_LAB_STATE:-/var/lib/pgsqlms-lab}; mkdir -p "$$dir" && \
		df -P "$$dir" | awk 'NR == 2 { exit ($$4 < $$2 * 0.15) }' || \
		{ echo "$$dir needs 15% of its file system free, or the tests on hosts fail for a warning of" \
			"\"pgsqlms status\". Free disk space, or set PGSQLMS_LAB_STATE to a directory elsewhere." >&2; exit 1; }

.PHONY: root
root:
	@test "$$(id -u)" = 0 || { echo "$(or $(MAKECMDGOALS),this) needs root: it runs nodes in namespaces and mounts" \
		"their file systems. Run it with sudo, or run \"make check\", which does not need root." >&2; exit 1; }

$(LINT):
	@echo "building golangci-lint $(LINT_VERSION), once; this takes some minutes"
	@mkdir -p $(@D)
	cd tools && $(GO) build -ldflags='-s -w' -o ../$@ $(LINT_MODULE)/cmd/golangci-lint

$(ACTIONLINT):
	@echo "building actionlint $(ACTIONLINT_VERSION), once"
	@mkdir -p $(@D)
	cd tools/actionlint && $(GO) build -trimpath -o ../../$@ $(ACTIONLINT_MODULE)/cmd/actionlint

$(NFPM):
	@echo "building nfpm $(NFPM_VERSION), once"
	@mkdir -p $(@D)
	cd tools/nfpm && $(GO) build -trimpath -o ../../$@ $(NFPM_MODULE)/cmd/nfpm
