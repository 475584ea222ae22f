// Package testhome keeps tests away from the home directory of the user who runs them. korvet keeps its data, profiles
// and lock files there by default, and DuckDB and the cloud SDKs read their keys from it.
//
// A package whose tests start such a program calls Run from its TestMain. The test runner finds a package that does not:
// it gives each test process a Decoy as its home.
package testhome

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/internal/util/testcache"
)

const (
	// userHomeVariable names the real home directory for the install scripts, whose package managers have their settings
	// there.
	userHomeVariable = "KORVET_TEST_USER_HOME"
	// ownHomeVariable names the directory that Run has created, so that a test binary that starts itself keeps it.
	ownHomeVariable = "KORVET_TEST_HOME"
)

// overrides are the variables that would lead a program to the user's files although HOME has changed.
var overrides = []string{"XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "KORVET_PROFILE"}

// Run runs a package's tests, a *testing.M, with an empty home directory, and returns their exit code.
func Run(m interface{ Run() int }) int {
	own := os.Getenv(ownHomeVariable)
	if own != "" && own == os.Getenv("HOME") {
		return m.Run()
	}

	home, err := os.MkdirTemp("", "korvet-home-")
	if err != nil {
		log.Fatalf("create a home directory for the tests: %v", err)
	}
	defer func() { _ = os.RemoveAll(home) }()

	if err := Leave(); err != nil {
		log.Fatal(err)
	}
	if err := setenv(variablesFor(home)...); err != nil {
		log.Fatal(err)
	}
	return m.Run()
}

func variablesFor(home string) []string {
	return []string{
		"HOME=" + home,
		ownHomeVariable + "=" + home,
		// AWS's SDK has derived its default paths from the old HOME while the process started.
		"AWS_CONFIG_FILE=" + filepath.Join(home, ".aws", "config"),
		"AWS_SHARED_CREDENTIALS_FILE=" + filepath.Join(home, ".aws", "credentials"),
		// Without those files, it would ask the machine's metadata service for keys.
		"AWS_EC2_METADATA_DISABLED=true",
	}
}

// Leave prepares this process's environment for another HOME. The caches of the go command and of the tests keep their
// places, because filling them again takes many minutes.
func Leave() error {
	if os.Getenv(userHomeVariable) != "" {
		return nil // the parent process has done it
	}

	variables, err := goCaches()
	if err != nil {
		return err
	}
	cache, err := testcache.Dir()
	if err != nil {
		return err
	}
	variables = append(variables, testcache.Variable+"="+cache, userHomeVariable+"="+cmp.Or(os.Getenv("HOME"), "/"))

	for _, name := range overrides {
		if err := os.Unsetenv(name); err != nil {
			return fmt.Errorf("unset %s: %w", name, err)
		}
	}
	return setenv(variables...)
}

// goCaches returns the variables that name the go command's files. A test binary may run on a machine without Go.
func goCaches() (variables []string, err error) {
	if _, err := exec.LookPath("go"); err != nil {
		return nil, nil
	}

	out, err := exec.Command("go", "env", "-json", "GOCACHE", "GOENV", "GOMODCACHE", "GOPATH").Output()
	if err != nil {
		return nil, fmt.Errorf("run go env: %w", err)
	}
	var paths map[string]string
	if err := json.Unmarshal(out, &paths); err != nil {
		return nil, fmt.Errorf("read the output of go env: %w", err)
	}

	for name, path := range paths {
		if filepath.IsAbs(path) {
			variables = append(variables, name+"="+path)
		}
	}
	return variables, nil
}

func setenv(variables ...string) error {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("set %s: %w", name, err)
		}
	}
	return nil
}
