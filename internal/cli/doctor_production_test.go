package cli

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestDoctorFindsWhatDefaultSettingsLackForProduction(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s, settings := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI())
	s.expect("", "topics create orders", exitOK)
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.address), kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(context.Background(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}

	wanted := []string{
		`1\. Survive.*\n  error .*append-only`, `3\. Add.*\n  error `, `4\. Include.*\n  warning `, `5\. Set.*\n  warning .*: orders`,
		`7\. Limit.*\n  error .*no maxmemory`, `8\. Use.*\n  warning `, `9\. Create.*\n  warning `, `10\. Give.*\n  warning `,
		`11\. Turn.*\n  error +broker 0 runs with .*sasl.enabled=false, .*acl.enabled=false`,
		`12\. Restrict.*\n  error .*needs no password`, `13\. Monitor.*\n  warning `, `14\. Back.*\n  error `,
	}
	direct := expectDoctor(t, settings, "--production", exitError, wanted...)
	eventually(t, "the next heartbeat", &output{}, func() bool {
		return strings.Contains(s.expect("", "doctor --production", exitError, wanted...), "most recently for orders")
	})

	page, err := os.ReadFile("../../docs/guides/production.md")
	points := regexp.MustCompile(`(?m)^\d+\. `).FindAll(page, -1)
	if got := strings.Count(direct, "\nproduction: "); err != nil || got != len(points) {
		t.Errorf("the command has %d points, and the checklist %d (%v)", got, len(points), err)
	}
}

func TestDoctorFailsIfItCannotCheckForProduction(t *testing.T) {
	t.Parallel()
	nowhere := "127.0.0.1:" + freePort(t)
	expectDoctor(t, []string{"--korvet.redis.uri=redis://" + nowhere}, "--production --timeout 1s", exitError, "production\n  error ")
	expectDoctor(t, nil, "--production --timeout 1s -b "+nowhere, exitError, "production\n  error ")
}
