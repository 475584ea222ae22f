package redisproc

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/redis/readers"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// readersInterval is how often the server's users are compared with the stored logins of native readers.
const readersInterval = time.Second

// watchReaders keeps the logins of native readers in force until ctx ends. A server forgets its users when it exits,
// and does not pass them on to its replicas.
func (p *Process) watchReaders(ctx context.Context) {
	for p.opt.Namespace != "" {
		if err := p.applyReaders(ctx); err != nil {
			p.opt.Log.Debug("cannot update the logins of native readers", "error", err)
		}
		if !wait.Sleep(ctx, readersInterval) {
			return
		}
	}
}

func (p *Process) applyReaders(ctx context.Context) error {
	session, err := connect(ctx, p.dir)
	if err != nil {
		return err
	}
	defer session.Close()

	return readers.Apply(p.opt.Namespace, func(command ...string) ([]string, error) {
		reply, err := ask(ctx, session, command...)
		var texts []string
		for _, element := range reply.Elems {
			texts = append(texts, element.Str)
		}
		return texts, err
	})
}
