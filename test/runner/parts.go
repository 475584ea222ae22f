package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/korvet-io/korvet/"

// selection names tests of one package.
type selection struct {
	pkg     string // the directory, relative to the checkout
	tests   string // a regular expression for the names of top-level tests; empty selects all
	variant *variant
}

// named gives each test its own selection, so that a name that no longer exists is an error.
func named(pkg string, tests ...string) (selected []selection) {
	for _, test := range tests {
		selected = append(selected, selection{pkg, "^" + test + "$", plain})
	}
	return selected
}

// isWhole reports whether all tests of the package share a process.
func (s selection) isWhole() bool { return s.variant.short && s.tests == "" }

// selectParts returns the tests of parts such as "core", "faults" and "test/faults:Soak".
func selectParts(parts []string) ([]selection, error) {
	var all []selection
	for _, part := range parts {
		pkg, tests, isPackage := strings.Cut(part, ":")
		if isPackage {
			all = append(all, selection{filepath.Clean(pkg), tests, plain})
			continue
		}

		selected, err := selectPart(part)
		if err != nil {
			return nil, err
		}
		all = append(all, selected...)
	}
	return all, nil
}

func selectPart(name string) ([]selection, error) {
	switch name {
	case "core":
		return core, nil
	case "system":
		return selectPackages(short, systemPackages...)
	case "race":
		return selectPackages(race, concurrentPackages...)
	case "race-broker":
		selected, err := selectPackages(race, brokerPackages...)
		return append(selected, onRaceBroker...), err
	case "newer-redis":
		return onOtherRedis(), nil
	case "skipped":
		return selectSkipped()
	case "all-suites":
		return selectSuites()
	default:
		return selectPackages(plain, "./test/"+name+"/...")
	}
}

// selectPackages selects all tests of the packages that match some patterns of the go command.
func selectPackages(v *variant, patterns ...string) (selected []selection, err error) {
	const withTests = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}"
	out, err := exec.Command("go", append([]string{"list", "-f", withTests}, patterns...)...).Output()
	if err != nil || len(strings.TrimSpace(string(out))) == 0 {
		return nil, fmt.Errorf("found no tests in %s: scripts/test.sh without arguments lists the parts", patterns)
	}

	for path := range strings.FieldsSeq(string(out)) {
		selected = append(selected, selection{strings.TrimPrefix(path, module), "", v})
	}
	return selected, nil
}

// selectSuites finds the suites in the tree, so that a new one is not left out. `make test` runs test/layout, the parts
// "system" and "skipped" share test/production, and test/deployed needs its virtual machine.
func selectSuites() ([]selection, error) {
	selected, err := selectPackages(plain, "./test/...")
	runsElsewhere := func(s selection) bool {
		return slices.Contains([]string{"test/layout", "test/production", "test/deployed"}, s.pkg)
	}
	return append(slices.DeleteFunc(selected, runsElsewhere), onKubernetes), err
}

// quickLog has the output of the last `make test`.
const quickLog = ".cache/quick.log"

// selectSkipped selects what the last runs with -short skipped, in whole or in part.
func selectSkipped() ([]selection, error) {
	text, err := os.ReadFile(quickLog)
	if err != nil {
		return nil, fmt.Errorf("run `make test` before its skipped tests: %w", err)
	}
	selected := skippedIn(string(text))

	system, err := selectPart("system")
	if err != nil {
		return nil, err
	}
	for _, s := range system {
		text, err := os.ReadFile(job{selection: s}.logFile())
		if err != nil {
			return nil, fmt.Errorf("run `make test-system` before its skipped tests: %w", err)
		}
		selected = append(selected, skippedIn(string(text)+"\nok  \t"+module+s.pkg+"\t\n")...)
	}
	return selected, nil
}

var (
	skipLine    = regexp.MustCompile(`^ *--- SKIP: ([^ /]+)`)
	packageLine = regexp.MustCompile(`^(?:ok +|FAIL)\t` + regexp.QuoteMeta(module) + `(\S+)`)
)

// skippedIn reads the output of go test -v, in which a line with a package's name follows that package's tests.
func skippedIn(output string) (selected []selection) {
	var tests []string
	for line := range strings.Lines(output) {
		if skip := skipLine.FindStringSubmatch(line); skip != nil {
			tests = append(tests, skip[1])
		}

		end := packageLine.FindStringSubmatch(line)
		if end != nil && len(tests) > 0 {
			selected = append(selected, selection{end[1], "^(" + strings.Join(slices.Compact(tests), "|") + ")$", plain})
			tests = nil
		}
	}
	return selected
}
