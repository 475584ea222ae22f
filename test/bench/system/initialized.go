package system

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/test/bench/load"
)

// InitName is the name of Initialized.
const InitName = "init"

// Initialized is korvet as `korvet init` sets it up, with TLS, logins, ACLs and a table for each topic. Flags change only
// its addresses and folders. A cluster's store is a shared directory. Each Open starts it empty.
type Initialized struct {
	Peers
	Replicated bool

	// These are set by Open. The application is no super user, so its requests pass the ACLs.
	Admin, Application load.Access
}

// Name implements System.
func (i *Initialized) Name() string { return InitName }

// Open implements System.
func (i *Initialized) Open(ctx context.Context) error {
	dir := filepath.Join(i.Dir, "settings")
	kind := []string{"server", "--host", "127.0.0.1"}
	i.configs = []string{filepath.Join(dir, "korvet.yml")}
	if i.Replicated {
		kind = []string{"cluster", "--machines", "m0,m1,m2", "--store", "file://" + filepath.Join(i.Dir, "store")}
		i.configs = []string{filepath.Join(dir, "m0/korvet.yml"), filepath.Join(dir, "m1/korvet.yml"), filepath.Join(dir, "m2/korvet.yml")}
	}
	_, err := i.run(ctx, append([]string{"init", "--dir", dir, "--profile", "none", "--no-download"}, kind...)...)
	if err != nil {
		return err
	}

	if err := i.start(ctx); err != nil {
		return err
	}
	return i.createApplication(ctx, filepath.Join(dir, "admin"))
}

func (i *Initialized) createApplication(ctx context.Context, adminDir string) error {
	passwordFile := filepath.Join(adminDir, "password")
	password, err := os.ReadFile(passwordFile)
	if err != nil {
		return err
	}
	i.Admin = load.Access{Certificate: filepath.Join(adminDir, "ca.pem"), User: "admin", Password: strings.TrimSpace(string(password))}

	out, err := i.run(ctx, "users", "create-app", "bench", "--write", "bench*", "--read", "bench*", "--json", "-b", i.Address(),
		"--tls-ca-file", i.Admin.Certificate, "--sasl-username", i.Admin.User, "--sasl-password-file", passwordFile)
	if err != nil {
		return err
	}
	var created struct{ Name, Password string }
	err = json.Unmarshal(out, &created)
	i.Application = load.Access{Certificate: i.Admin.Certificate, User: created.Name, Password: created.Password}
	return err
}

func (i *Initialized) run(ctx context.Context, args ...string) ([]byte, error) {
	var stderr strings.Builder
	command := exec.CommandContext(ctx, i.Program, args...)
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("run korvet %s: %w: %s", args[0], err, &stderr)
	}
	return out, nil
}
