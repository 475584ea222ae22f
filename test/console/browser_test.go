package console

import (
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"testing"
	"time"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/launcher"
	"github.com/go-rod/rod/lib/proto"

	"github.com/korvet-io/korvet/test/harness"
)

// tab is a page in Chromium. A script error or a violation of the content security policy fails the test.
type tab struct {
	*rod.Page
	t      *testing.T
	broker *harness.Broker
	root   string // the URL of the console, without a trailing slash
}

func openBrowser(t *testing.T, broker *harness.Broker) tab {
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("%v: run make deps", err)
	}
	l := launcher.New().Bin(path).Leakless(false).NoSandbox(os.Geteuid() == 0).Set("disable-gpu").Set("disable-quic").
		Set("disable-background-networking").Set("disable-component-update").Set("disable-sync").
		Set("no-proxy-server").Set("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost")
	address, err := l.Launch()
	check(t, err)
	t.Cleanup(func() {
		l.Kill()
		l.Cleanup()
	})
	page := rod.New().ControlURL(address).Context(t.Context()).WithPanic(func(err any) { t.Fatalf("%v\n%s", err, debug.Stack()) }).MustConnect().MustPage()
	watch, watched := page.EachEvent(func(e *proto.RuntimeExceptionThrown) {
		t.Errorf("script error: %+v", e.ExceptionDetails.Exception)
	}, func(e *proto.LogEntryAdded) {
		if e.Entry.Source == proto.LogLogEntrySourceSecurity {
			t.Error(e.Entry.Text)
		}
	}), make(chan struct{})
	go func() {
		defer close(watched)
		watch()
	}()
	t.Cleanup(func() { <-watched })
	return tab{page.Timeout(8 * time.Minute), t, broker, broker.URL("")}
}

func (b tab) visit(path string) { b.MustNavigate(b.root + path).MustWaitLoad() }

// see waits for a visible element that contains a text, also across a navigation.
func (b tab) see(selector, text string) {
	b.t.Helper()
	const script = `(selector, text) => document.readyState === "complete" &&
		[...document.querySelectorAll(selector)].some((e) => e.checkVisibility() && e.textContent.includes(text))`
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if found, err := b.Eval(script, selector, text); err == nil && found.Value.Bool() {
			return
		}
	}
	b.t.Fatalf("no %s contains %q:\n%s", selector, text, b.MustElement("body").MustText())
}

func (b tab) click(selector, text string) {
	b.t.Helper()
	b.see(selector, text)
	b.Timeout(time.Minute).MustElementR(selector, "/"+regexp.QuoteMeta(text)+"/").MustClick()
}

// fitsAPhone checks that pages load, and need no scrolling sideways.
func (b tab) fitsAPhone(paths ...string) {
	b.t.Helper()
	const width = 390
	b.MustSetViewport(width, 800, 1, false)
	defer b.MustSetViewport(1280, 800, 1, false)
	for _, path := range paths {
		b.visit(path)
		if b.MustHas(".empty[role=alert]") || b.MustEval("() => document.documentElement.scrollWidth").Int() > width {
			b.t.Errorf("%s fails, or is wider than a phone:\n%s", path, b.MustElement("main").MustText())
		}
	}
}

// submit types pairs of field name and text into a form, and presses its button.
func (b tab) submit(form string, fields ...string) {
	b.Page = b.Timeout(time.Minute)
	b.see(form, "") // a dialog may first load its defaults
	for i := 0; i < len(fields); i += 2 {
		if field := b.MustElement(form + " [name=" + fields[i] + "]"); field.MustMatches("select") {
			field.MustSelect(fields[i+1])
		} else {
			field.MustSelectAllText().MustInput(fields[i+1])
		}
	}
	b.MustElement(form + " [type=submit]").MustClick()
}
