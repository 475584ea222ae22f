// Command prepare builds the S3 server and the releases, which tests would otherwise build while others run. The
// arguments "s3" and a released commit select single programs. It prints their paths.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/test/harness"
)

func main() {
	log.SetFlags(0)
	names := os.Args[1:]
	if len(names) == 0 {
		names = append(harness.Releases(), "s3")
	}

	for _, name := range names {
		path, err := build(name)
		switch {
		case errors.Is(err, harness.ErrNoHistory):
			log.Print(err) // The tests that need this release report a missing prerequisite.
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println(path)
		}
	}
}

func build(name string) (string, error) {
	if name == "s3" {
		return storetest.BuildServer()
	}
	return harness.BuildRelease(name)
}
