package mirror

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/rebatch"
)

// Skip names records that are neither copied nor compared, such as a damaged batch. Their offsets stay empty.
type Skip struct {
	Topic       string
	Partition   int32
	First, Last int64
}

var skipForm = regexp.MustCompile(`^([\w.-]+):(\d{1,9}):(\d{1,18})(?:-(\d{1,18}))?$`)

// ParseSkip reads TOPIC:PARTITION:OFFSET or TOPIC:PARTITION:FIRST-LAST.
func ParseSkip(text string) (Skip, error) {
	m := skipForm.FindStringSubmatch(text)
	if m == nil {
		return Skip{}, fmt.Errorf("%q is not TOPIC:PARTITION:OFFSET or TOPIC:PARTITION:FIRST-LAST", text)
	}
	number := func(digits string) int64 {
		n, _ := strconv.ParseInt(digits, 10, 64) // the pattern bounds it
		return n
	}
	s := Skip{Topic: m[1], Partition: int32(number(m[2])), First: number(m[3]), Last: number(m[3])}
	if m[4] != "" {
		s.Last = number(m[4])
	}
	if s.Last < s.First {
		return Skip{}, fmt.Errorf("%q ends before it begins", text)
	}
	return s, nil
}

func (s Skip) String() string {
	return fmt.Sprintf("%s:%d:%d-%d", s.Topic, s.Partition, s.First, s.Last)
}

// skips are those of one partition.
type skips []Skip

func skipsOf(all []Skip, topic string, partition int32) skips {
	return slices.DeleteFunc(slices.Clone(all), func(s Skip) bool {
		return s.Topic != topic || s.Partition != partition
	})
}

// after returns the first offset from one on that is not skipped, but at most limit.
func (all skips) after(offset, limit int64) int64 {
	for offset < limit {
		i := slices.IndexFunc(all, func(s Skip) bool { return s.First <= offset && offset <= s.Last })
		if i < 0 {
			break
		}
		offset = min(all[i].Last+1, limit)
	}
	return offset
}

func (all skips) cover(first, last int64) bool { return all.after(first, last+1) > last }

func (all skips) touch(first, last int64) bool {
	return slices.ContainsFunc(all, func(s Skip) bool { return s.First <= last && first <= s.Last })
}

// committed is the function of that name without the skipped records. A batch that is wholly skipped is not read.
func (all skips) committed(resp *kmsg.FetchResponseTopicPartition, from int64) (batches []byte, next int64, err error) {
	batches, next, err = committed(resp, from)
	if err != nil || len(all) == 0 {
		return batches, next, err
	}
	var out rebatch.Builder
	for h, raw := range eachBatch(batches) {
		switch {
		case !all.touch(h.BaseOffset, h.LastOffset):
			out.Keep(raw)
		case !all.cover(h.BaseOffset, h.LastOffset):
			err = eachRecord(raw, func(r *record.Record, codec batch.Codec) {
				if !all.cover(r.Offset, r.Offset) {
					out.Put(r, codec)
				}
			})
			out.Finish()
		}
		if err != nil {
			return nil, from, err
		}
	}
	return out.Finish(), next, nil
}

// batchError is about a batch that cannot be read or stored.
type batchError struct {
	first, last int64
	cause       error
}

func (e batchError) Error() string { return mirrorwire.BatchError(e.first, e.last, e.cause).Error() }
func (e batchError) Unwrap() error { return e.cause }

// withSkipAdvice adds the way past a batch to an error that names one.
func (p *partition) withSkipAdvice(err error) error {
	skip := Skip{Topic: p.topic.name, Partition: p.index}
	named := false
	if local, ok := errors.AsType[batchError](err); ok {
		skip.First, skip.Last = local.first, local.last
		named = true
	} else if remote, ok := errors.AsType[explainedError](err); ok {
		skip.First, skip.Last, named = mirrorwire.BatchOf(remote.message)
	}
	if !named {
		return err
	}
	return fmt.Errorf("%w; to continue without it, pass --skip-records %s to every step", err, skip)
}
