package cli

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func fileFlag(t *testing.T, content string) string {
	return " -f " + securitytest.WriteFile(t, content)
}

func TestARefusedFileSendsNothing(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s, _ := startShell(t)
	s.expect("", "topics create t -c max.message.bytes=1000 -c cleanup.policy=compact -c message.timestamp.after.max.ms=9000", exitOK)

	good := fileFlag(t, "id,v\n1,a\n")
	const csv, first = "--format csv --key-field id", `{"key":"k"}` + "\n"
	for options, want := range map[string]string{
		csv + good + fileFlag(t, "id,v\n2,b\n3,c,d\n"):              `/\S+: line 3: the number of cells`,
		csv + fileFlag(t, "id,v\n2,b\n3,"+strings.Repeat("x", 950)): "line 3: .*MESSAGE_TOO_LARGE",
		csv + good + " -p 9":                      "no such partition",
		csv + good + " --resume 2":                "the input has only 1",
		"--format json" + fileFlag(t, first+"{}"): "line 2: a compacted topic needs keys",
		"--format json" + fileFlag(t, first+`{"key":"k","timestamp":9000000000000}`): "line 2: .*after.max.ms",
	} {
		s.expect("", "produce t "+options, exitError, want, "nothing was sent")
	}
	s.expect("id,v\n1,a\n", "produce t --dry-run "+csv, exitOK, `id +id +long\nv +v +string\nwould produce 1 record`)

	redirected, err := os.Open(securitytest.WriteFile(t, "k:v\nno key\n"))
	if err != nil {
		t.Fatal(err)
	}
	defer redirected.Close()
	if Run([]string{"produce", "t", "-K", ":", "-b", s.address}, nil, redirected, io.Discard, io.Discard) != exitError {
		t.Error("a line without a key was accepted")
	}

	s.expect("", "produce t "+csv+good+fileFlag(t, "v;id\nb;2\n"), exitOK)
	s.prints("consume t -e", `{"id":1,"v":"a"}`+"\n"+`{"v":"b","id":2}`+"\n")

	largest := &kgo.Record{Key: []byte("k")}
	for messages.BatchBytes(largest) < 1000 {
		largest.Value = append(largest.Value, 'x')
	}
	s.expect("", "produce t -k k"+fileFlag(t, string(largest.Value)), exitOK)
	s.expect(string(largest.Value)+"x", "produce t -k k", exitError, "MESSAGE_TOO_LARGE")

	s.expect("", "topics create fewer -p 2 -c cleanup.policy=compact", exitOK)
	replay := "produce fewer --format json" + fileFlag(t, first+`{"topic":"more","partition":5,"key":"x","value":"v"}`)
	s.expect("", replay, exitError, "line 2: .*no such partition", "nothing was sent")
	s.expect("v", "produce fewer -k k", exitOK)
	s.expect("", replay, exitOK, "produced 2 records")

	s.expect("", "produce new --dry-run"+good, exitOK, "does not exist")
	s.expect("", "consume new -e", exitError, "no such topic")
	s.expect("", "produce new"+fileFlag(t, "a\n"+strings.Repeat("x", 2<<20)), exitError, "line 2: .*nothing was sent")
}

func TestAFileIsCheckedAgainstItsTable(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	port := freePort(t)
	s, _ := startShell(t, "--korvet.http.port="+port, "--korvet.storage.worker.tick-interval=100ms",
		"--korvet.storage.remote.iceberg.json.max-columns=2")
	s.expect("", "topics create copied --table json -c remote.storage.iceberg.target.lag.ms=1000", exitOK)
	s.expect("", "topics create waiting --table json", exitOK)

	for _, topic := range []string{"copied", "waiting"} {
		s.expect("", "produce --format csv "+topic+fileFlag(t, "km,value,more\n1,a,b\n"), exitOK,
			`km +km +long\nvalue +value +string\nmore +- +no column`, `"more", .* at most 2`)
	}
	eventually(t, "the table's columns", new(output), func() bool {
		return strings.Contains(s.expect("", "tables describe copied -b "+s.address, exitOK), `"km"`)
	})

	odd := fileFlag(t, "km,value\n2,a\nfar,b\n")
	for _, topic := range []string{"copied", "waiting"} {
		line := "produce --format csv " + topic + odd
		s.expect("", line, exitError, `line 3: column "km": "far" does not fit the type long`, "--force", "nothing was sent")
		s.expect("", line+" --missing-value far", exitOK, "km +long")
		s.expect("", line+" --force", exitOK, "produced 2 records")
	}

	registry := " --schema-registry 127.0.0.1:" + port
	s.expect("", "topics create typed --table schema", exitOK)
	s.expect(`{"type":"record","name":"R","fields":[{"name":"timestamp","type":"int"}]}`,
		"schemas register typed-value - --type avro"+registry, exitOK)
	s.expect("", "produce typed --format documents"+registry+fileFlag(t, `{"timestamp":1} {}`), exitError, "nothing was sent")
	s.expect("timestamp\n1", "produce typed --format csv --dry-run"+registry, exitOK, "timestamp +timestamp +int")
	s.expect(`{"timestamp":1}`, "produce typed --subject typed-value"+registry, exitOK, "produced 1 record")
}

func TestAFileIsCheckedAgainstItsAutoTable(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s, _ := startShell(t)
	s.expect("", "topics create plain --table raw", exitOK)
	s.expect("", "topics create t --table auto", exitOK)

	const header = "sold on,value,km\n"
	file := fileFlag(t, header+strings.Repeat("1/13/2026 4:05 PM,NULL,7\n", 299)+"NULL,a,8\n")
	for _, topic := range []string{"new --dry-run", "t"} {
		s.expect("", "produce --format csv "+topic+file, exitOK, `sold on +"sold on" +timestamp\nvalue +value +string\nkm +km +long`)
	}
	s.expect("", "consume t -e --num 1", exitOK, `^\{"sold on":"2026-01-13 16:05:00","value":null,"km":7\}\n`)
	s.expect("", "produce plain --format csv"+file, exitOK, `NULL stays text in .*"value"`)
	s.expect("", "consume plain -e --num 1", exitOK, `^\{"sold on":"1/13/2026 4:05 PM","value":"NULL","km":7\}\n`)

	ambiguous := " --format csv" + fileFlag(t, header+"1/2/2026,b,9\n")
	s.expect("", "produce t"+ambiguous, exitError, "choose with --date-order", "nothing was sent")
	s.expect("", "produce t --date-order dmy"+ambiguous, exitOK, "produced 1 record")
	s.expect("", "produce plain --date-order dmy"+ambiguous, exitUsage, "needs --date-column")

	text := "produce t --format csv" + fileFlag(t, header+",c,1\n,d,far\n")
	s.expect("", text, exitError, `line 3: column "km": "far" does not fit the type long`, "--missing-value", "nothing was sent")
	s.expect("", "produce t"+fileFlag(t, `{"km":"far"}`), exitOK, `"far" does not fit the type long, and is null`)
	s.expect("", "produce t"+fileFlag(t, strings.Repeat(`{"km":"far"}`+"\n", 9)), exitError, "into text in all rows", "nothing was sent")
}
