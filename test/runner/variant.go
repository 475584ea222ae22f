package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const binaryVariable = "KORVET_TEST_BINARY"

// variant is a way to build and run tests.
type variant struct {
	name  string
	short bool // with -short, and all tests of a package in one process
	race  bool // the test binary has the race detector
	// prepare, if set, builds or installs what the tests need, and returns the variables that name it.
	prepare func() ([]string, error)
}

var (
	plain      = &variant{}
	short      = &variant{name: "short", short: true}
	race       = &variant{name: "race", short: true, race: true}
	long       = &variant{name: "long", prepare: func() ([]string, error) { return []string{"KORVET_TEST_LONG=1"}, nil }}
	raceBroker = &variant{name: "race broker", prepare: func() ([]string, error) {
		binary, err := buildKorvet("korvet-race", "-race", leanTags)
		return []string{binaryVariable + "=" + binary}, err
	}}
)

// buildKorvet builds this checkout's program, unless it is up to date, and returns its path.
func buildKorvet(name string, flags ...string) (string, error) {
	binary, err := filepath.Abs(filepath.Join(binaries, name))
	if err != nil {
		return "", err
	}
	args := append([]string{"build", "-buildvcs=false", "-o", binary}, flags...)
	return binary, goCommand(append(args, "./cmd/korvet")...)
}

// provideKorvet builds the korvet under test unless one is given, so that not every test process runs go build.
func provideKorvet() error {
	if os.Getenv(binaryVariable) != "" {
		return nil
	}
	binary, err := buildKorvet("korvet")
	if err != nil {
		return err
	}
	return os.Setenv(binaryVariable, binary)
}

// onRedis runs tests on a version that scripts/redis-versions.sh knows, with further variables.
func onRedis(version string, variables ...string) *variant {
	return &variant{name: "Redis " + version, prepare: func() ([]string, error) {
		server, err := installRedis(version)
		return append(variables, "KORVET_TEST_REDIS_SERVER="+server), err
	}}
}

// redisUpgrades gives tests pairs of versions, each as OLDER:NEWER.
func redisUpgrades(pairs ...string) *variant {
	return &variant{name: "Redis " + strings.Join(pairs, " "), prepare: func() ([]string, error) {
		var servers []string
		for _, pair := range pairs {
			versions := strings.Split(pair, ":")
			for i, version := range versions {
				server, err := installRedis(version)
				if err != nil {
					return nil, err
				}
				versions[i] = server
			}
			servers = append(servers, strings.Join(versions, ":"))
		}
		return []string{"KORVET_TEST_REDIS_UPGRADES=" + strings.Join(servers, " ")}, nil
	}}
}

func installRedis(version string) (server string, err error) {
	cmd := exec.Command("scripts/redis-versions.sh", "install", version)
	var complaints strings.Builder
	cmd.Stderr = &complaints

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("install Redis %s: %w\n%s", version, err, complaints.String())
	}
	return strings.TrimSpace(string(out)), nil
}
