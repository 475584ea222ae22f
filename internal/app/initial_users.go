package app

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const initialUsersPause = time.Second

// readInitialUsers returns nil if the settings name no file.
func readInitialUsers(c *config.Login) (users.Initial, error) {
	switch {
	case c.AdminPasswordFile != "":
		return readAdministrator(c.AdminPasswordFile)
	case c.InitialUsersFile != "":
		return readVerifiers(c.InitialUsersFile)
	}
	return nil, nil
}

// readAdministrator is for tools that cannot compute a verifier, such as Helm.
func readAdministrator(path string) (users.Initial, error) {
	password, err := secretfile.ReadText(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", config.AdminPasswordSetting, err)
	}
	initial, err := users.NewInitial(config.AdminUser, password)
	if err != nil {
		return nil, fmt.Errorf("%s=%s: %w", config.AdminPasswordSetting, path, err)
	}
	return initial, nil
}

func readVerifiers(path string) (users.Initial, error) {
	data, err := secretfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", config.InitialUsersSetting, err)
	}
	initial, err := users.ParseInitial(data)
	if err != nil {
		return nil, fmt.Errorf("%s=%s: %w", config.InitialUsersSetting, path, err)
	}
	return initial, nil
}

// createInitialUsers gives a new cluster its first users. After a failure it goes on in the background, because a full
// Redis or a store that is down must not keep a broker from serving the users that exist.
func (p *parts) createInitialUsers(ctx context.Context, initial users.Initial) {
	if initial == nil {
		return
	}
	err := p.tryInitialUsers(ctx, initial)
	if err == nil {
		return
	}

	p.log.Warn("cannot check yet whether the cluster needs its first users: trying again", "error", err)
	p.running.Go(func() {
		for wait.Sleep(ctx, initialUsersPause) {
			if p.tryInitialUsers(ctx, initial) == nil {
				return
			}
		}
	})
}

func (p *parts) tryInitialUsers(ctx context.Context, initial users.Initial) error {
	existing, err := p.users.List(ctx)
	if err != nil || len(existing) > 0 {
		return err
	}

	// The recovery file may have these users with newer passwords.
	if p.mayBeRewound() {
		return errNotCompared
	}
	created, err := p.users.CreateInitial(ctx, initial)
	if !created {
		return err
	}

	cause := config.InitialUsersSetting
	if p.cfg.Login.AdminPasswordFile != "" {
		cause = config.AdminPasswordSetting
	}
	for _, name := range initial.Names() {
		p.audit.Record(audit.ByBroker(cause).Changed("create", "user", name))
	}
	p.log.Info("created the first users", "users", strings.Join(initial.Names(), ","))
	return nil
}
