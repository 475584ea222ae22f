package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func TestDocsNeedsNoBrokerAndNoSettings(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/backup.md")
	if err != nil {
		t.Fatal(err)
	}
	site := t.TempDir()

	for line, want := range map[string]struct {
		code int
		text string
	}{
		"docs":                                  {exitOK, "\n  guides/backup  "},
		"docs BACKUP":                           {exitOK, string(page)},
		"docs reference/settings#main-settings": {exitOK, "## Main settings\n"},
		"docs --search korvet.redis.uri socket": {exitOK, "korvet docs reference/settings#korvet.redis.uri"},
		"docs --site " + site:                   {exitOK, "Wrote "},
		"docs bakup":                            {exitError, "did you mean guides/backup"},
		"docs settings#nothing":                 {exitError, "main-settings"},
		"docs --search xyzzy":                   {exitError, "no section"},
		"docs a b":                              {exitUsage, "give one page"},
		"docs --open --search a":                {exitUsage, "only one of"},
		"__complete docs guides/back":           {exitOK, "guides/backup\n"},
		"__complete docs settings#main":         {exitOK, "settings#main-settings\n"},
	} {
		var out output
		code := Run(strings.Fields(line), nil, strings.NewReader(""), &out, &out)
		if code != want.code || !strings.Contains(out.String(), want.text) {
			t.Errorf("korvet %s: exit code %d\n%.500s", line, code, out.String())
		}
	}

	if _, err := os.Stat(filepath.Join(site, "guides", "backup.html")); err != nil {
		t.Error(err)
	}
}

func TestDocsOpensABrowserOnALoopbackPort(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	browser, opened := filepath.Join(h.dir, "browser"), filepath.Join(h.dir, "opened")
	if err := os.WriteFile(browser, []byte("#!/bin/sh\necho \"$1\" >"+opened), 0o755); err != nil {
		t.Fatal(err)
	}
	h.vars = []string{"BROWSER=" + browser}

	docs := h.start("docs", "--open", "settings#main-settings")
	docs.says("Ctrl-C")
	url := regexp.MustCompile(`http://127\.0\.0\.1:\d+/docs/reference/settings#main-settings`).FindString(docs.out.String())
	if status, body := get(url); status != http.StatusOK || !strings.Contains(body, `id="main-settings"`) {
		t.Errorf("%q: %d\n%s", url, status, docs.out)
	}
	eventually(t, "the browser gets the address", docs.out, func() bool {
		got, _ := os.ReadFile(opened)
		return string(got) == url+"\n"
	})

	if code := docs.interrupt(syscall.SIGINT); code != exitOK {
		t.Errorf("exit code %d\n%s", code, docs.out)
	}
}

func TestAWorkerServesTheManualWhileRedisIsDown(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	worker := newHome(t).start("worker", "--korvet.redis.uri=redis://127.0.0.1:"+freePort(t),
		"--korvet.http.host=127.0.0.1", "--korvet.http.port="+port, "--korvet.broker.port="+freePort(t))

	eventually(t, "the manual is served", worker.out, func() bool {
		status, body := get("http://127.0.0.1:" + port + "/docs/guides/backup")
		return status == http.StatusOK && !strings.Contains(body, `class="console"`)
	})
	if status, _ := get("http://127.0.0.1:" + port + "/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz responds with %d", status)
	}
}
