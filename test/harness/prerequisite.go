package harness

import (
	"fmt"
	"os"
	"testing"
)

// MissingPrerequisite ends a test for which the machine lacks a program or a permission. It skips the test, or fails it
// if KORVET_TEST_STRICT is set.
func MissingPrerequisite(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := "missing prerequisite: " + fmt.Sprintf(format, args...)
	if os.Getenv("KORVET_TEST_STRICT") != "" {
		t.Fatal(reason)
	}
	t.Skip(reason)
}
