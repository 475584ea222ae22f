package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/test/harness/postgres"
)

// PostgreSQL is a real server with its default settings for queries.
type PostgreSQL struct {
	Home string // the folder that `test/readers/install.sh postgres` prints
	Port int
	Logs string // a folder

	dir     string
	server  postgres.Server
	process *process
}

// Open starts it empty. Close must be called even if that fails.
func (p *PostgreSQL) Open(ctx context.Context) (err error) {
	p.dir, err = os.MkdirTemp("", "postgres") // Its user may not be able to enter the benchmark's folder.
	if err != nil {
		return fmt.Errorf("make folder of PostgreSQL: %w", err)
	}
	server, command, err := postgres.Prepare(p.Home, p.dir, p.Port)
	if err != nil {
		return err
	}

	p.server = server
	p.process, err = startCommand(filepath.Join(p.Logs, "postgres.log"), command)
	if err != nil {
		return err
	}
	return p.process.await(ctx, func() error {
		_, err := server.SQL("SELECT 1")
		return err
	})
}

// URL is its connection string.
func (p *PostgreSQL) URL() string { return p.server.URL() }

// Close waits for its clients to leave, and deletes its data.
func (p *PostgreSQL) Close() error { return errors.Join(p.process.stop(), os.RemoveAll(p.dir)) }
