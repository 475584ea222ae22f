package location

import (
	"os"
	"testing"
)

func TestPathsMeanWhatWasMeantOrAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "/home/ann")
	const refused = ""
	for text, want := range map[string]string{
		"data/": "data/", "-": "-", "/a b#?%20$x/~": "/a b#?%20$x/~", " /x\r": "/x", "~": "/home/ann", "~/x": "/home/ann/x",
		"file:///a%20b": "/a b", "file:///a b": "/a b", "file:/x": "/x", "FILE://localhost/x": "/x",
		"file://data/x": refused, "file:x": refused, "file://~/x": refused, "file:///~/x": refused,
		"file:///a#b": refused, "file:///a?b": refused, "file:///100%": refused, "s3://bucket": refused,
		"~bob/x": refused, "$HOME/x": refused, "/data/${POD}": refused, `"/x"`: refused, " ": refused,
	} {
		if got, err := Path(text); got != want || (err != nil) != (want == refused) {
			t.Errorf("%q: got %q and %v, want %q", text, got, err, want)
		}
	}

	t.Setenv("HOME", "")
	if got, err := Path("~/x"); err == nil {
		t.Errorf("got %q without a home", got)
	}
}

func TestWhatExistsUnderTheLiteralPathIsFound(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, text := range []string{"~/x", "~bob", "data ", "file:///x", "s3://bucket", "$HOME/x", `"x"`} {
		if err := os.MkdirAll(text, 0o700); err != nil {
			t.Fatal(err)
		}
		if got, err := Path(text); got != text || IsPlain(text) {
			t.Errorf("%q: got %q and %v", text, got, err)
		}
	}
}

func TestHostOfAnAddress(t *testing.T) {
	for address, want := range map[string]string{
		"h": "h", "h:1/": "h", "SSL://h:1": "h", "::1": "::1", "[::1]": "::1", "[fe80::1%eth0]:1": "fe80::1%eth0",
	} {
		if got := HostOf(address); got != want {
			t.Errorf("%q: got %q, want %q", address, got, want)
		}
	}
}

func FuzzHostsAndPaths(f *testing.F) {
	f.Add("[fe80::1%eth0]")
	f.Add("file://localhost/a%20b")
	f.Fuzz(func(t *testing.T, text string) {
		if host := Host(text); IsHost(host) && HostOf(WithPort(host, "1")) != host {
			t.Errorf("%q cannot be joined with a port", host)
		}
		if path, err := interpret(text); err == nil && path == "" && text != "" {
			t.Error("the path became empty")
		}
	})
}
