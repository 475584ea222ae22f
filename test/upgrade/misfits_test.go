package upgrade

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestCellsThatFormat8GotWrongAreFilledAgain(t *testing.T) {
	in, _ := startRelease(t, harness.Format8)
	admin := kadm.NewClient(connect(t, in.broker.Addr))
	write := func(topic string, values ...string) {
		in.create(topic, "local.retention.ms=1 "+autoTable)
		for _, value := range values {
			in.produce(topic, "", []byte(value))
		}
		awaitCold(t, admin, int64(len(values)), topic)
	}
	version := func(fields string) string {
		text := fmt.Sprintf(`{"type":"record","name":"Member","fields":[{"name":"id","type":"long"}%s]}`, fields)
		return string(in.request(http.MethodPost, "/subjects/members-value/versions", map[string]any{"schema": text}))
	}

	usual := slices.Repeat([]string{`{"p":1}`}, 20)
	usualRows := strings.Repeat("p=int(1); ", len(usual))
	write("quoted", append(usual, `{"p":"2"}`)...)
	write("odd", append(usual, `{"p":"free"}`)...)
	write("mixed", `{"p":1}`, `{"p":"2"}`, `{"p":"3"}`)
	write("members", version("")+"\x02", version(`,{"name":"tier","type":"string","default":"basic"}`)+"\x04\x08gold")
	for topic, want := range map[string]string{
		"quoted": usualRows, "odd": usualRows, "mixed": "p=1; p=2; p=3", "members": "id=int(1); id=int(2) tier=gold",
	} {
		redistest.Eventually(t, "the release's rows of "+topic, func() bool { return in.rows(topic) == want })
	}

	in.broker.Upgrade()
	in.raiseFormat()
	in.awaitRows("quoted", usualRows+"p=int(2)")
	in.awaitRows("odd", usualRows+`_kafka_misfits={"p":"\"free\""}`)
	in.awaitRows("mixed", "p=int(1); p=int(2); p=int(3)")
	in.awaitRows("members", "id=int(1) tier=basic; id=int(2) tier=gold")
	for _, topic := range []string{"quoted", "odd", "mixed", "members"} {
		harness.Command(t, "tables", "verify", topic, "-b", in.broker.Addr)
	}
}
