package documents

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

const securityGuide = "../../docs/guides/security.md"

func TestSecurityGuide(t *testing.T) {
	t.Parallel()
	m := newGuideMachine(t)
	page := strings.NewReplacer(":8080", ":"+m.http, "--yes", "--yes --korvet.broker.port="+m.kafka).Replace(read(t, securityGuide))
	steps := harness.GuideSteps(page)

	setUp, start, _ := strings.Cut(steps.Next(t, "korvet init server"), "\n")
	m.run(t, setUp)
	m.start(t, "korvet server > korvet.log 2>&1")
	_, await, _ := strings.Cut(start, "\n")
	m.run(t, await)

	m.run(t, steps.Next(t, "create-app"))
	want := regexp.MustCompile("(?s)```text\n(.*?)```").FindStringSubmatch(page)[1]
	if got := m.run(t, steps.Next(t, "korvet produce")); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwhich should end with\n%s", got, want)
	}

	if log := read(t, filepath.Join(m.dir, "korvet.log")); strings.Contains(log, "audit=refusal") {
		t.Errorf("the application was refused something:\n%s", log)
	}

	before, err := m.certificateSerial()
	if err != nil {
		t.Fatal(err)
	}
	m.run(t, steps.Next(t, "certificates renew"))
	program.Await(t, func() error {
		if serial, err := m.certificateSerial(); err != nil || serial == before {
			return fmt.Errorf("the broker has no new certificate (%v)", err)
		}
		return nil
	})
	m.run(t, "korvet topics list --command-config shop/java.properties")
}

func (m *guideMachine) certificateSerial() (string, error) {
	conn, err := tls.Dial("tcp", "127.0.0.1:"+m.kafka, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
}
