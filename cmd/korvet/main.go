// Korvet is a Kafka broker whose log is Redis Streams.
package main

import (
	"os"

	"github.com/korvet-io/korvet/internal/cli"
	"github.com/korvet-io/korvet/internal/query/confine"
)

func main() {
	confine.Enter()
	cli.KeepOwnerAccess()
	os.Exit(cli.Run(os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr))
}
