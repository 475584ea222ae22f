package keyroute

import (
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

func value(key string, partition int32) kgo.Record {
	return kgo.Record{Key: []byte(key), Value: []byte{}, Partition: partition}
}

func tombstone(key string, partition int32) kgo.Record {
	return kgo.Record{Key: []byte(key), Partition: partition}
}

func replayed(r kgo.Record) kgo.Record {
	r.Topic = "failed"
	return r
}

func byCRC32(key string) int32 { return int32(crc32.ChecksumIEEE([]byte(key)) % 6) }

func TestRecordsReachThePartitionsOfTheirKeys(t *testing.T) {
	const unset = messages.AnyPartition
	split := []kgo.Record{value("k", 4), value("k", 1), value("k", 2), value("k", 4), tombstone("k", 2)}
	var ofLibrdkafka []kgo.Record
	for i := range 20 {
		ofLibrdkafka = append(ofLibrdkafka, value(fmt.Sprint(i), byCRC32(fmt.Sprint(i))))
	}

	for name, c := range map[string]struct {
		stored  []kgo.Record
		record  kgo.Record
		want    []int32
		warning string
	}{
		"update":                   {split[:1], value("k", unset), []int32{4}, ""},
		"replay":                   {split[:1], replayed(value("k", 0)), []int32{4}, ""},
		"replay into empty topic":  {nil, replayed(value("k", 3)), []int32{3}, ""},
		"update of a split key":    {split, value("k", unset), []int32{4}, "split key"},
		"tombstone of a split key": {split, tombstone("k", unset), []int32{4, 1}, ""},
		"named partition":          {split, tombstone("k", 1), []int32{1}, "split key"},
		"new key":                  {ofLibrdkafka, value("new", unset), []int32{byCRC32("new")}, ""},
		"replay of a new key":      {ofLibrdkafka, replayed(value("new", 9)), []int32{byCRC32("new")}, ""},
		"unknown partitioner":      {split, value("new", unset), []int32{unset}, "unknown partitioner"},
	} {
		warning := ""
		router := newRouter(Options{Topic: "users", Partitions: 6, Warn: func(kind, _ string) { warning = kind }})
		for _, r := range c.stored {
			if err := router.note(&r); err != nil {
				t.Fatal(err)
			}
		}

		copies := router.Route(&c.record)
		got := []int32{c.record.Partition}
		for _, r := range copies {
			got = append(got, r.Partition)
		}
		if !slices.Equal(got, c.want) || warning != c.warning {
			t.Errorf("%s: got %v and %q, want %v and %q", name, got, warning, c.want, c.warning)
		}
	}
}

func TestTheIndexIsBounded(t *testing.T) {
	router := newRouter(Options{Partitions: 6, OnlyKey: []byte("15000")})
	for i := range 2 * sampleKeys {
		if err := router.note(new(value(fmt.Sprint(i), 3))); err != nil {
			t.Fatal(err)
		}
	}
	found := router.keys.partitions(router.OnlyKey)
	if router.keys.size != sampleKeys+1 || !slices.Equal(found, []int32{3}) {
		t.Errorf("%d keys, and the wanted one is in %v", router.keys.size, found)
	}

	router.keys.size = maxKeys
	if err := router.note(new(value("15000", 4))); err != errTooManyKeys {
		t.Errorf("a full index: %v", err)
	}
}
