package cli

import (
	"strings"
	"testing"
)

func TestDoctorNamesWhatAChangedTopicLeavesInItsTable(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	h := newHome(t)
	port := "--korvet.http.port=" + freePort(t)
	broker := h.startEphemeral(nil, port, "--korvet.storage.worker.tick-interval=200ms")
	client := func(line, input string) {
		t.Helper()
		var said output
		args := append(strings.Fields(line), "-b", broker.BootstrapServers)
		if code := Run(args, nil, strings.NewReader(input), &said, &said); code != exitOK {
			t.Fatalf("%s: %s", line, &said)
		}
	}
	await := func(line, want string) (out string) {
		t.Helper()
		eventually(t, want, broker.out, func() bool {
			_, out, _ = h.run(append(strings.Fields(line), port, "--korvet.redis.data-dir="+broker.DataDir)...)
			return strings.Contains(out, want)
		})
		return out
	}

	client("topics create sales --table json -c remote.storage.iceberg.target.lag.ms=1000", "")
	client("produce sales", `{"price":1}`)
	await("tables describe sales", "price")

	client("topics alter sales --delete-config remote.storage.iceberg.value.format", "")
	await("doctor", "new fields get no columns; these are still filled: price")

	client("topics alter sales --table debezium", "")
	client("produce sales", `{"before":null,"after":{"price":2},"op":"c","source":{}}`)
	await("doctor", "the newest records do not fill them: price")
}
