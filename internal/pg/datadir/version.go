package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/excerpt"
	"pgsqlms/internal/text/pattern"
)

// Errors of Version and CheckVersion.
var (
	ErrVersionMissing     = errors.New("PG_VERSION does not exist")
	ErrVersionGarbage     = errors.New("PG_VERSION cannot be understood")
	ErrVersionUnsupported = errors.New("unsupported version of PostgreSQL")
	ErrVersionMismatch    = errors.New("the programs and the data are of different versions of PostgreSQL")
)

// OldestMajor is the first version with standby.signal, and with the settings of a
// standby in postgresql.conf.
const OldestMajor = 12

// NewestMajor is the newest version whose WAL files can be read. A later one runs, but no position from its files is
// certain.
const NewestMajor = walfile.NewestMajor

// Version returns the major version of the data, 12 or higher, from PG_VERSION. Its errors wrap ErrDataDirMissing,
// ErrNotDirectory, ErrDataDirAccess, ErrVersionMissing, ErrVersionGarbage, ErrVersionUnsupported or ErrNotRegular.
func (d *Dir) Version() (int, error) {
	text, err := d.ReadFile("PG_VERSION", safefile.MaxSmall)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := d.statDirectory(d.cfg.DataDir); err != nil {
			return 0, err
		}
		return 0, fmt.Errorf("%w: %s holds no data of PostgreSQL", ErrVersionMissing, d.cfg.DataDir)
	}
	if err != nil {
		if _, dirErr := d.statDirectory(d.cfg.DataDir); dirErr != nil {
			return 0, dirErr
		}
		return 0, err
	}
	major, err := ParseVersionFile(string(text))
	if err != nil {
		return 0, fmt.Errorf("%s: %w", d.Path("PG_VERSION"), err)
	}
	return major, nil
}

// ParseVersionFile parses "15", or "9.6" as it was before version 10.
func ParseVersionFile(text string) (int, error) {
	text = strings.TrimSuffix(text, "\n")
	digits, minor, old := strings.Cut(text, ".")
	major, err := parseMajor(digits)
	if err != nil || (old && !isNumber(minor)) {
		return 0, fmt.Errorf("%w: found %q, expected a number such as 15", ErrVersionGarbage, excerpt.Of(text))
	}
	if major < OldestMajor || old {
		return 0, fmt.Errorf("%w: found %s, expected %d or later", ErrVersionUnsupported, text, OldestMajor)
	}
	return major, nil
}

// versionOutput matches what `postgres --version` prints: "postgres (PostgreSQL) 15.6 (Debian 15.6-0+deb12u1)", or
// "16beta1" and "17devel" for the number. Vendors of derived servers use their own names, as in "edb-postgres
// (EnterpriseDB)".
var versionOutput = pattern.New(`^[\w-]+ \([^()]+\) ([0-9]{1,4})([^0-9].*)?$`)

// CheckVersion runs `postgres --version` and compares the program's major
// version with the data's. A difference wraps ErrVersionMismatch.
func (d *Dir) CheckVersion(ctx context.Context) error {
	data, err := d.Version()
	if err != nil {
		return err
	}
	out, err := runner.Run(ctx, runner.Cmd{
		Path: d.cfg.Program("postgres"), Args: []string{"--version"}, User: &d.cfg.User,
	})
	if err != nil {
		return err
	}
	program, err := parseVersionOutput(out.Stdout)
	if err != nil {
		return fmt.Errorf("%s --version: %w", d.cfg.Program("postgres"), err)
	}
	if program != data {
		return fmt.Errorf("%w: %s is version %d, the data in %s is of version %d",
			ErrVersionMismatch, d.cfg.Program("postgres"), program, d.cfg.DataDir, data)
	}
	return nil
}

func parseVersionOutput(text string) (int, error) {
	m := versionOutput.FindStringSubmatch(runner.FirstLine(text))
	if m == nil {
		return 0, fmt.Errorf("found %q, expected something like \"postgres (PostgreSQL) 15.6\"", excerpt.Of(text))
	}
	return parseMajor(m[1])
}

// Major returns the major version in a server's version string, as in Report; 0 if there is none.
func Major(version string) int {
	major, _ := MajorOf(version)
	return major
}

func parseMajor(s string) (int, error) {
	if !isNumber(s) {
		return 0, errors.New("not a number")
	}
	return strconv.Atoi(s)
}

// isNumber reports whether s is a number of at most four digits.
func isNumber(s string) bool {
	return s != "" && len(s) <= 4 && strings.Trim(s, "0123456789") == ""
}

// ProgramVersion returns the major version of the programs in BinDir.
func (d *Dir) ProgramVersion(ctx context.Context) (int, error) {
	out, err := runner.Run(ctx, runner.Cmd{
		Path: d.cfg.Program("postgres"), Args: []string{"--version"}, User: &d.cfg.User,
	})
	if err != nil {
		return 0, err
	}
	return parseVersionOutput(out.Stdout)
}

// InstalledVersion returns the version of the installed executable, formatted as in Report.
func (d *Dir) InstalledVersion(ctx context.Context) (string, error) {
	out, err := runner.Run(ctx, runner.Cmd{
		Path: d.cfg.Program("postgres"), Args: []string{"--version"}, User: &d.cfg.User,
	})
	if err != nil {
		return "", err
	}
	if _, err := parseVersionOutput(out.Stdout); err != nil {
		return "", fmt.Errorf("%s --version: %w", d.cfg.Program("postgres"), err)
	}
	_, version, _ := strings.Cut(runner.FirstLine(out.Stdout), ") ")
	return version, nil
}

// MajorOf returns the major version in text such as "15.6 (Debian ...)" or "17devel".
func MajorOf(version string) (int, error) {
	digits := version[:len(version)-len(strings.TrimLeft(version, "0123456789"))]
	major, err := parseMajor(digits)
	if err != nil {
		return 0, fmt.Errorf("the server's version is %q, expected something like 15.6", excerpt.Of(version))
	}
	return major, nil
}
