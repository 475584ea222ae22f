package harness

import (
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// ChildOptions lead to the child Redis that runs in a data directory, with all rights.
func ChildOptions(dataDir string) redisconn.Options {
	address, _ := redisproc.RunningAddr(dataDir)
	return redisconn.Options{Address: address, DialChild: redisproc.RunningFiles(dataDir).Dial, DialTimeout: time.Minute}
}

// ChildClient connects with ChildOptions. The caller closes the client.
func ChildClient(t testing.TB, dataDir string) rueidis.Client {
	t.Helper()
	client, err := redisconn.NewClient(ChildOptions(dataDir), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return client
}
