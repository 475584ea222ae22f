// Command prepare builds the S3 server and the releases, which tests would otherwise build while others run.
package main

import (
	"errors"
	"log"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/test/harness"
)

func main() {
	log.SetFlags(0)
	if _, err := storetest.BuildServer(); err != nil {
		log.Fatal(err)
	}

	for _, commit := range harness.Releases() {
		_, err := harness.BuildRelease(commit)
		switch {
		case errors.Is(err, harness.ErrNoHistory):
			log.Print(err) // The tests that need this release report a missing prerequisite.
		case err != nil:
			log.Fatal(err)
		}
	}
}
