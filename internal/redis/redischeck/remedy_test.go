package redischeck

import (
	"regexp"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestTheStepsForAnAppendOnlyFileKeepTheData(t *testing.T) {
	redis := redistest.Start(t)
	redis.Do("SET", "record", "kept")
	facts, err := ReadStart(t.Context(), redis.Client(), "korvet")
	if err != nil {
		t.Fatal(err)
	}
	remedy := persistence(facts, Use{})[0].Remedy()

	for _, step := range regexp.MustCompile(`CONFIG SET (\w+) (\w+)`).FindAllStringSubmatch(remedy, -1) {
		redis.Do("CONFIG", "SET", step[1], step[2])
	}
	for _, field := range regexp.MustCompile(`(aof_\w+):(\w+)`).FindAllStringSubmatch(remedy, -1) {
		redistest.Eventually(t, field[0], func() bool { return redis.Info(field[1]) == field[2] })
	}
	redis.RestartWith("--appendonly", "yes")

	if got := redis.Text("GET", "record"); got != "kept" {
		t.Errorf("got %q after the steps: %s", got, remedy)
	}
}
