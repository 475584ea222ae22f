package cli

import (
	"net/url"
	"os/exec"
	"strings"
	"testing"
)

func TestNativeReadersNeedALoginToTheChildRedis(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("redis-cli"); err != nil {
		t.Skip("needs redis-cli")
	}
	h := newHome(t)
	kafka := freePort(t)
	h.start(append(h.flags(kafka, freePort(t)), "--korvet.redis.child=true")...).says("serving Kafka clients")
	korvet := func(args ...string) string {
		t.Helper()
		code, out, stderr := h.run(args...)
		if code != 0 {
			t.Fatalf("korvet %v exits with %d: %s", args, code, stderr)
		}
		return strings.TrimSpace(out)
	}
	const stream = "korvet:storage:local:orders:0"
	read := func(uri string) string {
		out, _ := exec.Command("redis-cli", "-u", uri, "XRANGE", stream, "-", "+").CombinedOutput()
		return string(out)
	}

	korvet("redis", "cli", "XADD", stream, "1-0", "value", "hello")
	if out := korvet("redis", "cli", "XRANGE", stream, "-", "+"); !strings.Contains(out, "hello") {
		t.Errorf("the broker's user reads %q", out)
	}

	uri := korvet("redis", "create-reader", "shipping")
	address, err := url.Parse(uri)
	if err != nil {
		t.Fatal(err)
	}
	if out := read(uri); !strings.Contains(out, "hello") || korvet("redis", "list-readers") != "shipping" {
		t.Errorf("the reader reads %q", out)
	}
	if out := read("redis://" + address.Host); !strings.Contains(out, "NOAUTH") {
		t.Errorf("without a login: %q", out)
	}

	korvet("redis", "delete-reader", "shipping")
	if out := read(uri); strings.Contains(out, "hello") {
		t.Errorf("a deleted reader reads %q", out)
	}
}
