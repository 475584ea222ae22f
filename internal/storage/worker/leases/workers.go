package leases

import (
	"cmp"
	"context"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Workers lists the workers in the hash of leases at key, and returns the time of the server that holds it.
func (s Store) Workers(ctx context.Context, key string) (workers []Worker, nowMs int64, err error) {
	replies := make([]resp.Value, 2)
	request := resp.AppendCommand(nil, "HGETALL", s.Client.KeyOrStandby(key))
	err = s.Client.ReadAll(ctx, resp.AppendCommand(request, "TIME"), replies)
	if err = cmp.Or(err, replies[0].Err()); err != nil {
		return nil, 0, fmt.Errorf("list workers: %w", err)
	}
	fields := map[string]string{}
	replies[0].Pairs(func(name string, value resp.Value) { fields[name] = value.Str })
	now, err := redisio.ParseTime(replies[1])
	return ParseWorkers(fields), int64(now), err
}

// Worker is a storage worker as the hash of leases lists it.
type Worker struct {
	Owner   string
	UntilMs int64 // when its lease ends, in Redis's time; it may have passed
	Buckets int
	Failure string

	held uint64 // a bit for each bucket
}

// Holds reports whether the worker's lease, expired or not, includes a bucket.
func (w Worker) Holds(bucket int) bool { return w.held&(1<<bucket) != 0 }

// ParseWorkers lists the workers in the fields of the hash of leases, by name.
func ParseWorkers(fields map[string]string) []Worker {
	// Version 0.1.0 has stored a single lease, which a start must wait for.
	if owner := fields["owner"]; owner != "" && fields["w:"+owner] == "" && fields["length"] != "0" {
		until, _ := strconv.ParseInt(fields["until"], 10, 64) // a damaged lease counts as expired
		return []Worker{{Owner: owner, UntilMs: until, Failure: fields["failure"]}}
	}
	held := map[string]uint64{}
	for field, value := range fields {
		number, ok := strings.CutPrefix(field, "b:")
		if bucket, err := strconv.ParseUint(number, 10, 6); ok && err == nil {
			_, owner, _ := strings.Cut(value, " ")
			held[owner] |= 1 << bucket
		}
	}
	var list []Worker
	for field, value := range fields {
		owner, ok := strings.CutPrefix(field, "w:")
		if parts := strings.SplitN(value, " ", 3); ok && len(parts) == 3 {
			until, _ := strconv.ParseInt(parts[0], 10, 64)
			list = append(list, Worker{
				Owner: owner, UntilMs: until, Buckets: bits.OnesCount64(held[owner]), Failure: parts[2], held: held[owner],
			})
		}
	}
	slices.SortFunc(list, func(a, b Worker) int { return cmp.Compare(a.Owner, b.Owner) })
	return list
}

const (
	// standalonePrefix begins the name of a worker without a broker, which sends no heartbeats.
	standalonePrefix = "worker/"
	formatLabel      = "/format-"
)

// StandaloneName names one start of a worker without a broker. It ends in the newest storage format that the worker
// supports, because a heartbeat removes any other field from the hash of leases.
func StandaloneName(bootID string, format int) string {
	return standalonePrefix + bootID + formatLabel + strconv.Itoa(format)
}

// Standalone reports whether an owner is a worker without a broker.
func Standalone(owner string) bool { return strings.HasPrefix(owner, standalonePrefix) }

// NewestFormat returns the storage format in the name of a standalone worker. It is 0 for releases before format 3.
func (w Worker) NewestFormat() int {
	_, label, _ := strings.Cut(w.Owner, formatLabel)
	format, _ := strconv.Atoi(label)
	return format
}
