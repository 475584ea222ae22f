package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// leanTags leave out the largest dependencies, which halves the time to link.
const leanTags = "-tags=disable_grpc_modules,noclouds,nocatalogs"

// binary is the linked tests of a package.
type binary struct {
	pkg  string
	race bool
}

func (s selection) binary() binary { return binary{pkg: s.pkg, race: s.variant.race} }

func (b binary) path() string {
	name := strings.ReplaceAll(b.pkg, "/", "-")
	if b.race {
		name += "-race"
	}
	return filepath.Join(binaries, name+".test")
}

// flags returns the build flags beyond those in GOFLAGS.
func (b binary) flags() []string {
	switch {
	case b.race:
		return []string{"-race", leanTags}
	case slices.Contains(needClouds, b.pkg):
		return nil
	default:
		return []string{leanTags}
	}
}

// link does nothing if the binary is up to date. -s saves the linker the symbol table, and `make lint` runs vet.
func (b binary) link() error {
	return goCommand(slices.Concat([]string{"test", "-c", "-vet=off", "-ldflags=-s", "-o", b.path()}, b.flags(), []string{"./" + b.pkg})...)
}

// compile fills Go's build cache. go list -export compiles tests without linking them.
func compile(selected []selection) error {
	byFlags := map[string][]string{}
	for _, s := range selected {
		flags := strings.Join(s.binary().flags(), " ")
		byFlags[flags] = append(byFlags[flags], "./"+s.pkg)
	}

	for _, flags := range slices.Sorted(maps.Keys(byFlags)) {
		if err := goCommand(slices.Concat([]string{"list", "-export", "-test"}, strings.Fields(flags), byFlags[flags])...); err != nil {
			return err
		}
	}
	_, err := prepareVariants(selected)
	return err
}

// linkJobs links the selected packages, and returns a job for each selected test. A test that several selections include
// gets one job.
func linkJobs(selected []selection) ([]job, error) {
	env, err := prepareVariants(selected)
	if err != nil {
		return nil, err
	}
	if err := linkAll(selected); err != nil {
		return nil, err
	}

	var jobs []job
	seen := map[string]bool{}
	for _, s := range selected {
		tests, err := s.list()
		if err != nil {
			return nil, err
		}
		for _, test := range tests {
			j := job{selection: s, test: test, env: env[s.variant]}
			if !seen[j.String()] {
				jobs = append(jobs, j)
			}
			seen[j.String()] = true
		}
	}
	return jobs, nil
}

// prepareVariants builds and installs what the variants need, and returns their variables.
func prepareVariants(selected []selection) (map[*variant][]string, error) {
	env := map[*variant][]string{}
	for _, s := range selected {
		_, prepared := env[s.variant]
		if prepared || s.variant.prepare == nil {
			continue
		}

		variables, err := s.variant.prepare()
		if err != nil {
			return nil, fmt.Errorf("prepare %s: %w", s.variant.name, err)
		}
		env[s.variant] = variables
	}
	return env, nil
}

func linkAll(selected []selection) error {
	var group errgroup.Group
	group.SetLimit(runtime.NumCPU())

	started := map[binary]bool{}
	for _, s := range selected {
		if !started[s.binary()] {
			group.Go(s.binary().link)
		}
		started[s.binary()] = true
	}
	return group.Wait()
}

// list returns the selected tests, or one empty name if they share a process. It fails if there are none, so that the
// plan cannot keep the old name of a test.
func (s selection) list() ([]string, error) {
	if s.isWhole() {
		return []string{""}, nil
	}

	wanted, err := regexp.Compile(s.tests)
	if err != nil {
		return nil, fmt.Errorf("select tests of %s: %w", s.pkg, err)
	}
	out, err := exec.Command(s.binary().path(), "-test.list=^(Test|Fuzz|Example)").Output()
	if err != nil {
		return nil, fmt.Errorf("list tests of %s: %w", s.pkg, err)
	}

	tests := slices.DeleteFunc(strings.Fields(string(out)), func(test string) bool { return !wanted.MatchString(test) })
	if len(tests) == 0 {
		return nil, fmt.Errorf("%s has no test that matches %q", s.pkg, s.tests)
	}
	return tests, nil
}

// goCommand runs go and shows its output if it fails. The compiler and the linker are faster when they collect garbage
// less often.
func goCommand(args ...string) error {
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "GOGC=400")
	var complaints strings.Builder
	cmd.Stderr = &complaints

	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, complaints.String())
	}
	return nil
}
