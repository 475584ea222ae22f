package console

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/harness"
)

// surveySteps has a command on each line, or a page if the line begins with a slash. survey.words replaces the words in capitals.
const surveySteps = `
topics create SMALL --partitions 3 --table auto
topics create big --partitions 12 --table auto --config storage.layout=batch
topics create keyed --partitions 3 --table auto --config storage.layout=batch --config cleanup.policy=compact
produce big --file EVENTS
produce keyed --file TENTH --format documents --key-field customer
tables misfits big
groups create SMALL --topic big
groups create all EACH
groups list
groups describe --all-groups
groups alter all --all-topics --to-earliest --execute
topics list --long
topics describe
topics stats big
get keyed c1
consume big --from-beginning --num 10
consume big --exit-at-end
consume big --exit-at-end --json
consume big --exit-at-end --filter value.id==777
migrate --plan --topic big --to copy
sql COUNT
cluster info
doctor
upgrade --dry-run
tables list
tables describe big
tables verify big
tables convert big --dry-run
/
/topics
/topics/big
/topics/big/groups
/topics/big/settings
/topics/big/table
/api/v1/topics/big/messages
/api/v1/tables/big/rows
/groups
/groups/all
/tables
/views
/sql
/brokers/0
/metrics
tables repair --dry-run DIRECT
redis check DIRECT
backup create BACKUPS DIRECT
backup verify BACKUPS
backup restore BACKUPS --topic big --as restored DIRECT
tables erase keyed --grace 1s DIRECT
tables rewrite keyed
tables move --to TARGET DIRECT
topics trim big --keep 10
groups delete SMALL
topics delete SMALL`

// BenchmarkSurvey times the commands and pages whose work grows with a cluster, once each. Run it with -benchtime 1x -v.
func BenchmarkSurvey(b *testing.B) {
	for _, size := range []struct{ topics, records int }{{10, 1000}, {1000, 10_000_000}} {
		b.Run(fmt.Sprint(size.topics, "-topics"), func(b *testing.B) {
			s := newSurvey(b, size.topics, size.records)
			for step := range strings.SplitSeq(strings.TrimSpace(surveySteps), "\n") {
				began := time.Now()
				if err := s.take(step); err != nil {
					b.Errorf("%s: %v", step, err)
				}
				b.Logf("%6.2f s  %s", time.Since(began).Seconds(), step)
			}
		})
	}
}

type survey struct {
	b      *testing.B
	broker *harness.Broker
	words  map[string][]string
	env    []string
}

func newSurvey(b *testing.B, topics, records int) *survey {
	dir, data := b.TempDir(), b.TempDir()
	s := &survey{b: b, broker: harness.Start(b, harness.Options{Own: true, DataDir: data})}
	s.env = []string{
		"HOME=" + dir, "PATH=" + os.Getenv("PATH"), "KORVET_BOOTSTRAP_SERVER=" + s.broker.Addr,
		"KORVET_SQL_DUCKDB_DIR=" + harness.InstalledDuckDB(b),
	}

	s.words = map[string][]string{
		"EVENTS":  {writeEvents(b, records)},
		"TENTH":   {writeEvents(b, records/10)},
		"COUNT":   {"SELECT count(*) FROM big"},
		"BACKUPS": {filepath.Join(dir, "backups")},
		"TARGET":  {"file://" + filepath.Join(dir, "moved")},
		"DIRECT":  {"--korvet.redis.child=true", "--korvet.redis.data-dir=" + data},
	}
	for i := range topics - 2 {
		name := fmt.Sprint("small-", i)
		s.words["SMALL"] = append(s.words["SMALL"], name)
		s.words["EACH"] = append(s.words["EACH"], "--topic", name)
	}
	return s
}

// writeEvents returns a file of JSON lines with 90 B each, in which a customer has two events.
func writeEvents(b *testing.B, count int) string {
	file, err := os.Create(filepath.Join(b.TempDir(), "events.jsonl"))
	check(b, err)
	defer file.Close()

	out := bufio.NewWriter(file)
	for i := range count {
		at := time.Unix(1_800_000_000+int64(i/20), 0).UTC().Format(time.DateTime)
		fmt.Fprintf(out, `{"id":%d,"customer":"c%d","country":"DE","amount":%d.25,"at":%q}`+"\n", i, i%(count/2), i*7919%1000, at)
	}
	check(b, out.Flush())
	return file.Name()
}

func (s *survey) take(step string) error {
	if strings.HasPrefix(step, "/") {
		if status, body := s.broker.Get(step); status != 200 {
			return fmt.Errorf("%d %.300s", status, body)
		}
		return nil
	}

	cmd := exec.CommandContext(s.b.Context(), harness.Binary(s.b))
	for word := range strings.FieldsSeq(step) {
		if replacement, ok := s.words[word]; ok {
			cmd.Args = append(cmd.Args, replacement...)
		} else {
			cmd.Args = append(cmd.Args, word)
		}
	}

	var stderr bytes.Buffer
	cmd.Env = s.env
	cmd.Stderr = &stderr
	const listsPlaces = 3 // the exit code of an erasure that has ended, but cannot vouch for every record
	if err := cmd.Run(); err != nil && cmd.ProcessState.ExitCode() != listsPlaces {
		return fmt.Errorf("%w: %.500s", err, &stderr)
	}
	return nil
}
