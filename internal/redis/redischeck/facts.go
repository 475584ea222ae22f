package redischeck

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/trims.lua
var trimsScript string

// Facts are the observations of one Redis server that the checks evaluate.
type Facts struct {
	Info        map[string]string
	InfoErr     error             // INFO is refused
	Config      map[string]string // the values of configNames
	ConfigErr   error             // CONFIG GET is refused, as on many managed services
	Trims       string            // result of the trim test; expectedTrim if it passed
	TrimsErr    error             // the trim test could not run: Redis is full or a replica, or permission is missing
	RoundTrips  []time.Duration   // of consecutive PINGs
	Self        string            // the user of this connection
	Users       []User            // the users that can log in
	UsersErr    error             // ACL is refused
	Worker      WorkerFacts
	SingleShard bool // it is a cluster whose slots are all on one primary
	Shards      int  // of its cluster; 0 if it has none
	Routed      bool // korvet.redis.cluster is set
	Synced      bool // korvet syncs the append-only file before it acknowledges
	WaitAOF     bool // korvet.redis.wait-aof is set
	Replication redisconn.Replication
}

// expectedTrim is the correct result of trims.lua: the entries removed and the entries left.
const expectedTrim = "3 1"

// roundTrips is the number of PINGs that measure latency.
const roundTrips = 50

// configNames are the settings that the checks use. None is a secret.
var configNames = [...]string{
	"save", "appendfsync", "no-appendfsync-on-rewrite", "stream-node-max-bytes", "stream-node-max-entries",
	"min-replicas-to-write", "timeout", "tcp-keepalive", "disable-thp", "cluster-require-full-coverage", "aof-load-truncated",
}

// ReadStart collects the facts that JudgeStart needs. It fails only if Redis is unavailable.
func ReadStart(ctx context.Context, client rueidis.Client, namespace string) (Facts, error) {
	o := redisconn.OptionsOf(client)
	f := Facts{Routed: o.Cluster, WaitAOF: o.WaitAOF, Synced: o.Disk != nil}
	text, refused, err := runText(ctx, client, client.B().Info().Build())
	if err != nil {
		return f, fmt.Errorf("read INFO: %w", err)
	}
	f.Info, f.InfoErr = parseInfo(text), refused
	key := redisconn.KeyOn(client, namespace+":storage:check")
	trial := client.B().Eval().Script(trimsScript).Numkeys(1).Key(key).Build()
	f.Trims, f.TrimsErr, err = runText(ctx, client, trial)
	if err != nil {
		return f, fmt.Errorf("try to trim a stream: %w", err)
	}
	if f.Info["cluster_enabled"] == "1" {
		text, _, err = runText(ctx, client, client.B().ClusterInfo().Build())
		if err != nil {
			return f, fmt.Errorf("read CLUSTER INFO: %w", err)
		}
		cluster := parseInfo(text)
		f.Shards, _ = strconv.Atoi(cluster["cluster_size"])
		f.SingleShard = f.Shards == 1 && cluster["cluster_slots_ok"] == "16384"
	}
	if f.WaitAOF {
		err = f.readConfig(ctx, client)
	}
	return f, err
}

// runText runs a command whose reply is text. On an error text is "", although rueidis would return the error's text.
func runText(
	ctx context.Context, client rueidis.Client, command rueidis.Completed,
) (text string, refused, failed error) {
	text, err := client.Do(ctx, command).ToString()
	if err != nil {
		text = ""
	}
	refused, failed = refusal(err)
	return text, refused, failed
}

// Read collects all facts. It fails only if Redis is unavailable.
func Read(ctx context.Context, client rueidis.Client, namespace string, now func() time.Time) (Facts, error) {
	f, err := ReadStart(ctx, client, namespace)
	if err != nil {
		return f, err
	}
	if err := f.readConfig(ctx, client); err != nil {
		return f, fmt.Errorf("read settings: %w", err)
	}
	if err := f.readUsers(ctx, client, namespace); err != nil {
		return f, fmt.Errorf("read users: %w", err)
	}
	if err := f.Worker.read(ctx, client, namespace); err != nil {
		return f, fmt.Errorf("check the storage worker: %w", err)
	}
	f.Replication, err = redisconn.ReadReplication(ctx, client)
	if err != nil {
		return f, err
	}
	for range roundTrips {
		begin := now()
		if err := client.Do(ctx, client.B().Ping().Build()).Error(); err != nil {
			return f, fmt.Errorf("measure a round trip: %w", err)
		}
		f.RoundTrips = append(f.RoundTrips, now().Sub(begin))
	}
	return f, nil
}

func (f *Facts) readConfig(ctx context.Context, client rueidis.Client) error {
	f.Config = map[string]string{}
	for _, name := range configNames {
		values, err := client.Do(ctx, client.B().ConfigGet().Parameter(name).Build()).AsStrMap()
		f.ConfigErr, err = refusal(err)
		if err != nil || f.ConfigErr != nil {
			return err
		}
		if value, known := values[name]; known {
			f.Config[name] = value
		}
	}
	return nil
}

// refusal classifies an error. A command that is unknown or not permitted is refused, which becomes a finding. A Redis
// that is unreachable or temporarily unavailable has failed.
func refusal(err error) (refused, failed error) {
	refusal, ok := errors.AsType[*rueidis.RedisError](err)
	if !ok {
		return nil, err
	}
	switch word, _, _ := strings.Cut(refusal.Error(), " "); word {
	case "BUSY", "LOADING", "MASTERDOWN":
		return nil, err
	}
	return refusal, nil
}

// parseInfo reads INFO's name:value lines.
func parseInfo(text string) map[string]string {
	info := map[string]string{}
	for sc := bufio.NewScanner(strings.NewReader(text)); sc.Scan(); {
		if name, value, ok := strings.Cut(strings.TrimRight(sc.Text(), "\r"), ":"); ok {
			info[name] = value
		}
	}
	return info
}

// number returns a numeric field of INFO, or 0 if it is missing.
func (f Facts) number(name string) int64 {
	n, err := strconv.ParseInt(f.Info[name], 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// setting returns a numeric value of CONFIG GET.
func (f Facts) setting(name string) (n int64, known bool) {
	n, err := strconv.ParseInt(f.Config[name], 10, 64)
	return n, err == nil
}
