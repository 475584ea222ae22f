package main

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func jobsNamed(names ...string) (jobs []job) {
	for _, name := range names {
		pkg, test, _ := strings.Cut(name, " ")
		jobs = append(jobs, job{selection: selection{pkg: pkg, variant: plain}, test: test})
	}
	return jobs
}

func TestAProcessFailsIfItUsesTheHomeDirectoryOrHasARace(t *testing.T) {
	for script, want := range map[string]string{
		`true`:                           "",
		`exit 1`:                         "exit status 1",
		`mkdir -p ~/.local/share/korvet`: "~/.local/share/korvet",
		`echo WARNING: DATA RACE >"${GORACE#log_path=}.7"`: "WARNING: DATA RACE",
	} {
		err := runGuarded(exec.Command("sh", "-c", script)).err
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the error is %v, want %q", script, err, want)
		}
	}
}

func TestIdleProcessorsDecideHowManyTestsRun(t *testing.T) {
	for _, c := range []struct {
		load float64 // the cores that one test uses
		want int32
	}{{load: 2, want: 2}, {load: 0.3, want: 6}, {load: 0, want: 10}} {
		synctest.Test(t, func(t *testing.T) {
			var running, done atomic.Int32
			p := phase{jobs: make([]job, 12), least: 2, most: 10}
			idleCores := func() float64 { return 2 - c.load*float64(running.Load()) }
			go p.run(idleCores, func(job) {
				running.Add(1)
				time.Sleep(time.Hour)
				running.Add(-1)
				done.Add(1)
			})

			time.Sleep(time.Minute)
			if running.Load() != c.want {
				t.Errorf("%d tests of %v cores run, want %d", running.Load(), c.load, c.want)
			}
			time.Sleep(24 * time.Hour)
			if done.Load() != 12 {
				t.Errorf("%d tests have run, want all 12", done.Load())
			}
		})
	}
}

func TestHeavyTestsRunApartAndLongOnesFirst(t *testing.T) {
	got := phases(jobsNamed("test/faults TestA", "test/ecosystem TestB", "test/readers TestMainJob", "test/stores TestHDFSKeepsTheContract"), 2)

	want := "[test/readers TestMainJob test/faults TestA] [test/stores TestHDFSKeepsTheContract test/ecosystem TestB]"
	if names := fmt.Sprint(got[0].jobs, got[1].jobs); names != want {
		t.Errorf("the phases are %s, want %s", names, want)
	}
}

func TestOnlyTestsThatHavePassedAreLeftOut(t *testing.T) {
	r := openRecord(t.TempDir())
	err := errors.Join(r.add("test/a TestPassed", outcome{}), r.add("test/a TestFailed", outcome{err: errors.New("no")}),
		r.add("test/a TestOnOtherRedis (Redis 7.4)", outcome{}))
	if err != nil {
		t.Fatal(err)
	}

	left, err := r.withoutPassed(jobsNamed("test/a TestPassed", "test/a TestFailed", "test/a TestOnOtherRedis", "test/b TestPassed"))
	want := "[test/a TestFailed test/a TestOnOtherRedis test/b TestPassed]"
	if err != nil || fmt.Sprint(left) != want {
		t.Errorf("%v are left (error %v), want %s", left, err, want)
	}
}

func TestSkippedTestsAreFoundWithTheirPackages(t *testing.T) {
	got := skippedIn("--- SKIP: TestA (0.00s)\n--- PASS: TestB (0.00s)\n    --- SKIP: TestB/slow (0.00s)\n" +
		"    --- SKIP: TestB/slower (0.00s)\nok  \t" + module + "internal/a\t(cached)\n" +
		"--- PASS: TestC (0.00s)\nok  \t" + module + "internal/b\t1s\n" +
		"--- SKIP: TestD (0.00s)\nFAIL\nFAIL\t" + module + "internal/c\t1s\n")

	want := []selection{{"internal/a", "^(TestA|TestB)$", plain}, {"internal/c", "^(TestD)$", plain}}
	if !slices.Equal(got, want) {
		t.Errorf("selected %v, want %v", got, want)
	}
}

func TestTheSuitesIncludeEveryOneThatTheCoreDrawsOn(t *testing.T) {
	t.Chdir("../..")
	suites, err := selectSuites()
	if err != nil {
		t.Fatal(err)
	}

	for _, s := range core {
		isSuite := strings.HasPrefix(s.pkg, "test/") && s.pkg != "test/production"
		if isSuite && !slices.Contains(suites, selection{s.pkg, "", plain}) {
			t.Errorf("the full level leaves out %s", s.pkg)
		}
	}
}
