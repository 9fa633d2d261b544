version: "2"

run:
  timeout: 20m
  allow-serial-runners: true # waits for the other instead of failing
  # Files behind these tags are part of the project and are linted like the rest.
  build-tags: [lab, realpg, cookbook, matrix, soak, qemu]

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - bodyclose
    - copyloopvar
    - errorlint
    - forbidigo
    - funlen
    - gocyclo
    - gosec
    - misspell
    - modernize
    - nolintlint
    - revive
    - sqlclosecheck
    - unparam
    - usestdlibvars
    - wastedassign

  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (pgsqlms/internal/agent/system.Lock).Close
        - (*os.File).Close
        - (net.Conn).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      forbid:
        - pattern: ^time\.(Now|Since|Until)$
          msg: the bubble's time can lag; use World.Now or World.Elapsed
    funlen:
      lines: 70
      statements: 45
    gocyclo:
      min-complexity: 15
    gosec:
      # What matters for a program that runs as root; the rest finds mostly the agent doing its work.
      includes: [G101, G201, G202, G302, G305, G306, G401, G402, G501, G502, G503]
      config:
        G302: "0644"
        G306: "0644"
    modernize:
      disable:
        - stringsbuilder # a few short strings read better with +=
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: defer
        - name: dot-imports
        - name: early-return
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: time-equal
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: var-declaration

  exclusions:
    presets: [std-error-handling]
    rules:
      # A test may read long, and reports a failed clean-up where it matters.
      - path: _test\.go$|/agenttest/|/setuptest/
        linters: [funlen, gocyclo, errcheck, gosec, unparam]
      # The lab is a program of the developer's machine.
      - path: ^test/
        linters: [gosec]
      # Only the simulator's models have a time of their own.
      - path-except: ^test/sim/
        linters: [forbidigo]
      - path: ^test/sim/machine/|_test\.go$
        linters: [forbidigo]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable: [gofmt]
