// Package testcache keeps the programs that tests build, in a folder that all checkouts and test processes share.
package testcache

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Variable names another folder for the cache.
const Variable = "KORVET_TEST_CACHE"

// Program returns the path of a program, given its name relative to the cache. If it is missing, build must write it to
// the path that it gets, which has the same base name. A build that fails or is interrupted is repeated by the next call.
func Program(name string, build func(path string) error) (string, error) {
	cache, err := Dir()
	if err != nil {
		return "", err
	}

	program := filepath.Join(cache, name)
	err = WhileLocked(program, func() error {
		if _, err := os.Stat(program); err == nil {
			return nil
		}
		return buildAtomically(program, build)
	})
	if err != nil {
		return "", fmt.Errorf("build %s: %w", name, err)
	}
	return program, nil
}

// Dir returns the cache's folder, which may not exist yet.
func Dir() (string, error) {
	if dir := os.Getenv(Variable); dir != "" {
		return dir, nil
	}
	user, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find cache folder: %w", err)
	}
	return filepath.Join(user, "korvet-test"), nil
}

// buildAtomically builds in an empty folder, and moves the program into place once it is whole.
func buildAtomically(program string, build func(path string) error) error {
	staging := program + ".partial"
	if err := os.RemoveAll(staging); err != nil {
		return err
	}
	if err := os.Mkdir(staging, 0o755); err != nil {
		return err
	}

	built := filepath.Join(staging, filepath.Base(program))
	if err := build(built); err != nil {
		return err
	}

	if err := os.Rename(built, program); err != nil {
		return err
	}
	return os.RemoveAll(staging)
}

// WhileLocked creates a program's folder, and calls f while no other process builds that program.
func WhileLocked(program string, f func() error) error {
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		return fmt.Errorf("create folder for the program: %w", err)
	}

	lock, err := os.Create(program + ".lock")
	if err != nil {
		return fmt.Errorf("open build lock: %w", err)
	}
	defer func() { _ = lock.Close() }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("take build lock: %w", err)
	}

	return f()
}
