package setupcmd

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
)

// setupFlags are the flags that init and join share.
type setupFlags struct {
	procedure.Consent
	clients      []netip.Prefix
	passwordFile string
	password     string // what that file holds
}

func (s *setupFlags) declare(f *pflag.FlagSet) {
	s.Flags(f, "print every file and command, and do nothing")
	f.Func("clients", "client `networks` to admit, as in 192.0.2.0/24,2001:db8::/64; replaces the earlier list",
		func(text string) error {
			for part := range strings.SplitSeq(text, ",") {
				network, err := netip.ParsePrefix(strings.TrimSpace(part))
				if err != nil {
					return expected("networks with a prefix length, such as 192.0.2.0/24 or 192.0.2.7/32")
				}
				s.clients = append(s.clients, network.Masked())
			}
			return nil
		})
	f.StringVar(&s.passwordFile, "password-file", "",
		"`file` with the replication role's password, which is otherwise derived from Corosync's key")
}

// validate checks what the flags' own parsers cannot, and reads the password.
func (s *setupFlags) validate(c *cli.Call) (err error) {
	if name := c.Resource; name != "" && (!setup.IsName(name) || !unicode.IsLetter(rune(name[0]))) {
		return cli.Usagef(
			"--resource: found %q, expected a letter followed by letters, digits, dots, hyphens and underscores", name)
	}
	if c.Flags.Changed("password-file") {
		if s.password, err = setup.ReadPassword(s.passwordFile); err != nil {
			return cli.Usagef("--password-file: %w", err)
		}
	}
	return s.Validate(c)
}

func expected(what string) error { return errors.New("expected " + what) }

func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// choiceFlag returns the parser of a flag that has one of a few values.
func choiceFlag[T ~string](to *T, choices ...T) func(string) error {
	return func(text string) error {
		var all []string
		for _, choice := range choices {
			all = append(all, string(choice))
		}
		if *to = T(text); !slices.Contains(all, text) {
			return expected("one of " + strings.Join(all, ", "))
		}
		return nil
	}
}
