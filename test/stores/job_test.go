package stores

import (
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/shopevents"
)

const (
	redisMemory = 64 << 20
	smallRedis  = "KORVET_REDIS_CHILD_MAXMEMORY=67108864" // redisMemory, as a machine's variable
)

// eventsJob returns a job whose records are JSON objects, with their number in the field n. It creates no topic.
func eventsJob(topic string) *harness.Job {
	var events [][]byte
	for event := range shopevents.Generate(50_000) {
		events = append(events, event.AppendJSON(nil))
	}

	return &harness.Job{Topic: topic, Partitions: 6, Value: func(i int) []byte {
		return fmt.Appendf(nil, `{"n":%d,"event":%s}`, i, events[i%len(events)])
	}}
}

// newJob returns an eventsJob for the brokers on some machines.
func (s *site) newJob(topic string, brokers ...*machine) *harness.Job {
	job := eventsJob(topic)
	job.Dial = s.dial
	job.Login = s.login
	for _, m := range brokers {
		job.Seeds = append(job.Seeds, m.name+":9092")
	}
	return job
}

// checkTable checks with korvet sql on a machine that the typed live table has each record of a job once.
func (m *machine) checkTable(t *testing.T, job *harness.Job) {
	t.Helper()
	query := "SELECT concat_ws(':', 'rows', count(*), count(DISTINCT n), max(n) + 1, 'end') AS result FROM " + job.Topic
	got := m.run(t, fmt.Sprintf("korvet sql -b %s %q", strings.Join(job.Seeds, ","), query))

	want := fmt.Sprintf("rows:%d:%[1]d:%[1]d:end", job.Records)
	if !strings.Contains(got, want) {
		t.Errorf("the query returned %s, want %s", got, want)
	}
}
