package direct

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// auditTimeout bounds the attempt to store an audit entry in Redis.
const auditTimeout = 10 * time.Second

var errNoInstallation = errors.New("this Redis holds no installation")

// Command is a run of the korvet command, as its audit entries describe it.
type Command struct {
	Name     string // without arguments and flags, which may hold secrets
	SudoUser string // empty without sudo
	Warn     func(string)
}

type commandKey struct{}

// WithCommand returns a context in which Audit attributes changes to a command.
func WithCommand(ctx context.Context, c Command) context.Context {
	return context.WithValue(ctx, commandKey{}, c)
}

// Change begins an entry for Audit.
func Change(action, objectType, object string) audit.Entry {
	return audit.Entry{}.Changed(action, objectType, object)
}

// AuditStart is Audit for a change that takes long, or that a worker continues if the command is killed. Call it before
// the change, and Audit afterwards.
func AuditStart(ctx context.Context, c *config.Config, e audit.Entry) {
	e.Outcome = audit.Started
	Audit(ctx, c, e, nil)
}

// Audit records a change that the command in ctx has made or, with an error, attempted. The error's text stays out,
// because it may quote an argument. Without a command it does nothing: a broker records the requests that it serves.
//
// The entry waits in Redis for a broker. Failing that, it goes to the audit file of the settings, or else into a warning.
// The command does not fail for it, because many commands repair a cluster that is down.
func Audit(ctx context.Context, c *config.Config, e audit.Entry, failure error) {
	command, found := ctx.Value(commandKey{}).(Command)
	if !found {
		return
	}
	e = command.attribute(e)
	if failure != nil {
		e = e.FailedWith("")
	}

	err := enqueue(context.WithoutCancel(ctx), c, e)
	if err == nil || c.Audit.File != "" && audit.AppendTo(c.Audit.File, e) == nil {
		return
	}

	// After a failure, the command's own error says more. A start is followed by another entry.
	if e.Outcome == audit.OK {
		command.Warn(fmt.Sprintf("the audit log may lack this change (%v): %s", err, e))
	}
}

func (c Command) attribute(e audit.Entry) audit.Entry {
	e.Kind = audit.Command
	e.ID = strings.ToLower(rand.Text())
	e.Time = time.Now()
	e.Route = c.Name
	e.Address, _ = os.Hostname() // The entry is useful without it.

	e.User = "uid " + strconv.Itoa(os.Getuid()) // A container's user may have no name.
	if account, err := user.LookupId(strconv.Itoa(os.Getuid())); err == nil {
		e.User = account.Username
	}
	return e.With("sudo_user", c.SudoUser)
}

// enqueue leaves no key in a Redis that the command was pointed at by mistake.
func enqueue(ctx context.Context, c *config.Config, e audit.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	settings := c.Redis
	settings.Timeout = min(settings.Timeout, auditTimeout)
	client, err := backend.Client(settings)
	if err != nil {
		return err
	}
	defer client.Close()

	inUse, err := metadata.InUse(ctx, client, c.Namespace)
	if err != nil {
		return err
	}
	if !inUse {
		return errNoInstallation
	}
	return audit.Queue{Redis: client, Namespace: c.Namespace}.Add(ctx, e)
}
