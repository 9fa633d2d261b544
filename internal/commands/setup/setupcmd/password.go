package setupcmd

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/term"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/shared/cli"
)

const haclusterFlag = "hacluster-password-file"

// haclusterPassword returns the way to get that user's password: from the file, or else from the terminal. It returns
// nil if there is neither. A dry run needs no password.
func haclusterPassword(c *cli.Call, file string, dryRun bool) (func(context.Context) (string, error), error) {
	if c.Flags.Changed(haclusterFlag) {
		password, err := setup.ReadPassword(file)
		if err != nil {
			return nil, cli.Usagef("--"+haclusterFlag+": %w", err)
		}
		return func(context.Context) (string, error) { return password, nil }, nil
	}
	if !c.Asks && !dryRun {
		return nil, nil // the plan says whether it needs one
	}
	return func(ctx context.Context) (string, error) { return askSecret(ctx, c, "Password of hacluster: ") }, nil
}

// askSecret reads a line that the terminal does not show. After Ctrl-C, the terminal shows the input again.
func askSecret(ctx context.Context, c *cli.Call, prompt string) (string, error) {
	terminal := int(os.Stdin.Fd())
	before, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	fmt.Fprint(c.Stderr, prompt)
	defer fmt.Fprintln(c.Stderr)
	var line []byte
	read := make(chan error, 1)
	go func() {
		var err error
		line, err = term.ReadPassword(terminal)
		read <- err
	}()
	select {
	case <-ctx.Done():
		_ = term.Restore(terminal, before) // the command ends anyway
		return "", ctx.Err()
	case err := <-read:
		return string(line), err
	}
}
