package userscmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/users"
)

// userAction is a subcommand that changes one user.
type userAction struct {
	verb, short, done string
	example           string
	run               func(context.Context, useradmin.Directory, string, []users.Change, useradmin.Choice) error
	password          bool   // it reads one
	choosesACLs       bool   // it has the flag --acls
	skipFlag          string // makes skipError a success
	skipError         error
}

func (a userAction) command(e *process.Env) *cobra.Command {
	f := usersFlags{destructive: a.skipError == useradmin.ErrUnknown}
	var password passwordFlags
	cmd := &cobra.Command{Use: a.verb + " NAME", Short: a.short, Example: a.example}
	f.define(cmd)
	skip := cmd.Flags().Bool(a.skipFlag, false, "do nothing if "+a.skipError.Error())
	if a.password {
		password.define(cmd.Flags())
	}
	var acls choiceFlag
	if a.choosesACLs {
		acls.define(cmd.Flags())
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if len(args) != 1 { // not quoted: the second might be a password
			return usage.Errorf("%s takes one user name", cmd.CommandPath())
		}
		choice, err := acls.parse()
		if err != nil {
			return err
		}

		name := args[0]
		if a.skipError == useradmin.ErrExists {
			var warnings []string
			name, warnings = useradmin.ParseName(name)
			for _, warning := range warnings {
				e.Warn(warning)
			}
		} else {
			e.WarnAboutNames("the user name", name) // it may have been created with padding, by another tool
		}
		var credentials []users.Change
		if a.password {
			credentials, err = password.credentials(cmd.Context(), e, name)
			if err != nil {
				return usage.Error(err)
			}
		}
		f.change = new(direct.Change(a.verb, "user", name))
		if choice == useradmin.DeleteGrants {
			*f.change = f.change.With("acls", string(choice))
		}
		err = f.withDirectory(cmd, e, func(ctx context.Context, d useradmin.Directory) error {
			err := a.run(ctx, d, name, credentials, choice)
			if store, direct := d.(useradmin.Redis); direct && err == nil {
				store.AwaitPropagation(ctx)
			}
			return err
		})
		switch {
		case err != nil && !(*skip && errors.Is(err, a.skipError)):
			return fmt.Errorf("%s %s: %w", a.verb, name, withChoiceAdvice(err))
		case f.json:
			return output.JSON(e.Out, map[string]any{"name": name, "changed": err == nil})
		case err == nil:
			fmt.Fprintf(e.Out, "%s %s.\n", a.done, name)
		}
		return nil
	}
	return cmd
}

// choiceFlag says what becomes of the ACLs of a user's name.
type choiceFlag struct{ text string }

func (f *choiceFlag) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.text, "acls", "", "`keep|delete` the ACLs that allow something to this name")
}

func (f *choiceFlag) parse() (useradmin.Choice, error) {
	choice, err := useradmin.ParseChoice(f.text)
	if err != nil {
		return choice, usage.Errorf("--acls %v", err)
	}
	return choice, nil
}

func withChoiceAdvice(err error) error {
	if _, needsChoice := errors.AsType[*useradmin.GrantsError](err); needsChoice {
		return fmt.Errorf("%w: add --acls keep or --acls delete", err)
	}
	return err
}

// passwordFlags describe a new password.
type passwordFlags struct {
	stdin      bool
	file       string
	mechanisms []string
	iterations int32
}

func (f *passwordFlags) define(flags *pflag.FlagSet) {
	flags.BoolVar(&f.stdin, "password-stdin", false, "read the new password from standard input")
	flags.StringVar(&f.file, "password-file", "", "read the new password from a `file`")
	flags.StringSliceVar(&f.mechanisms, "mechanism", []string{users.SHA256.String(), users.SHA512.String()},
		"`mechanisms` to store a verifier for")
	flags.Int32Var(&f.iterations, "iterations", users.MinIterations,
		fmt.Sprintf("PBKDF2 iterations, at most %d", users.MaxIterations))
}

func (f *passwordFlags) credentials(ctx context.Context, e *process.Env, name string) ([]users.Change, error) {
	switch {
	case f.stdin == (f.file != ""):
		return nil, errors.New("give either --password-stdin or --password-file")
	case len(f.mechanisms) == 0:
		return nil, errors.New("--mechanism must not be empty")
	}
	password, err := f.read(ctx, e)
	if err != nil {
		return nil, fmt.Errorf("read password: %w", err)
	}
	if warning := clientconfig.PasswordWarning(password); warning != "" {
		e.Warn("the password " + warning)
	}
	mechanisms := units.SplitEach(f.mechanisms, units.SplitList)
	changes := make([]users.Change, len(mechanisms))
	for i, text := range mechanisms {
		m, err := users.ParseMechanism(text)
		if err != nil {
			return nil, err
		}
		changes[i], err = users.SetPassword(name, password, users.Parameters{Mechanism: m, Iterations: f.iterations})
		if err != nil {
			return nil, err
		}
	}
	return changes, nil
}

// read returns when ctx ends, so that Ctrl-C works while standard input is open.
func (f *passwordFlags) read(ctx context.Context, e *process.Env) (string, error) {
	if !f.stdin {
		return secretfile.ReadText(f.file)
	}
	var data []byte
	done := make(chan error, 1)
	go func() {
		var err error
		data, err = secretfile.ReadAll("standard input", e.In)
		done <- err
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case err := <-done:
		if err != nil {
			return "", err
		}
		return secretfile.Text(data)
	}
}
