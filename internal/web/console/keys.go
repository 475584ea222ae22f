package console

import (
	"errors"
	"math"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/lookup"
)

const (
	// MaxLookupBytes bounds the records of one look-up, unless it finds only one.
	MaxLookupBytes = 4 << 20
	// lookupsPerRead look-ups may run at a time for each read of records that the memory budget allows; others wait.
	lookupsPerRead = 4
	// lookupTimeout is how long a look-up waits for a log that is changing hands, or for the index.
	lookupTimeout = 10 * time.Second

	encodingDoc = "`base64`, `hex`, `json` for a key that has a schema or, for text, absent. " +
		"Text that has no record is also sought with the topic's key schema."
)

func keyRoutes() []route {
	return []route{
		{"GET", "/topics/{topic}/keys/{key}", "getKey",
			"The latest committed record of a key in a compacted topic; 404 if it has none",
			lookingUp(returning(getKey)), []param{
				{"encoding", "string", encodingDoc},
				{"key", "string", "The key if the path has `-`, for keys such as `..` and the empty one."},
			}},
		{"POST", "/topics/{topic}/keys", "getKeys", "The latest committed records of several keys in a compacted topic",
			lookingUp(accepting(getKeys)), nil},
	}
}

// lookingUp marks an operation that only reads, whatever its method, and gets no Kafka client. Programs run such operations
// at a high rate, so they have their own limit, and cannot crowd out the pages. The response is written within that limit,
// since slow clients could otherwise hold any number of large ones in memory.
func lookingUp(op operation) operation {
	run := op.run
	op.run = func(q *request) (any, error) {
		result, err := run(q)
		if err == nil {
			writeJSON(q.w, http.StatusOK, result)
		}
		return nil, err
	}
	op.media = "application/json"
	op.lookup = true
	return op
}

// refuseKeyPath responds to a path in which a key is empty or has a plain slash. Status 404 would claim that the key has no
// record.
func refuseKeyPath(w http.ResponseWriter, _ *http.Request) {
	writeError(w, invalid("write a slash in a key as %%2F, or give the key as in /keys/-?key=KEY"))
}

type keyRecord struct {
	message
	OtherPartitions []int32 `json:"other_partitions,omitempty" doc:"Those in which the key has an older record."`
}

type keysRequest struct {
	Keys     []*string `json:"keys" doc:"At most 100."`
	Encoding string    `json:"encoding,omitempty" doc:"Of all keys: base64, hex, json for keys that have a schema or, for text, absent."`
}

type keyRecords struct {
	Records []*keyRecord `json:"records" doc:"One for each key, in order; null if it has no record."`
	Warning string       `json:"warning,omitempty" doc:"A key without a record does not match the topic's key schema."`
}

func getKey(q *request) (*keyRecord, error) {
	key := q.http.PathValue("key")
	if q.query.Has("key") {
		if key != "-" {
			return nil, invalid("the parameter key needs - in place of the key in the path")
		}
		key = q.query.Get("key")
	}

	found, err := q.lookUp([]string{key}, q.query.Get("encoding"))
	if err != nil {
		return nil, err
	}
	switch {
	case found.Warning != "":
		return nil, failure(http.StatusNotFound, "the key %.200q has no record: %s", key, found.Warning)
	case found.Records[0] == nil:
		return nil, failure(http.StatusNotFound, "the key %.200q has no record", key)
	}
	return found.Records[0], nil
}

func getKeys(q *request, body keysRequest) (result keyRecords, err error) {
	if len(body.Keys) == 0 || len(body.Keys) > messages.MaxLookupKeys {
		return result, invalid("keys must list from 1 to %d keys", messages.MaxLookupKeys)
	}
	keys := make([]string, len(body.Keys))
	for i, key := range body.Keys {
		if key == nil {
			return result, invalid("key %d is null, and a compacted topic has no records without a key", i+1)
		}
		keys[i] = *key
	}

	return q.lookUp(keys, body.Encoding)
}

// lookUp returns the latest record of each key, or nil if it has none or that is a tombstone.
func (q *request) lookUp(keys []string, encoding string) (found keyRecords, _ error) {
	t, err := q.topic(acl.Read)
	if err != nil {
		return found, err
	}
	usage := q.meters()
	if err := usage.admit(q.w); err != nil {
		return found, err
	}
	defer usage.record()

	search := keySearch{request: q, topic: t, decoder: q.decoder(t)}
	latest, warning, err := search.find(keys, encoding)
	if err != nil {
		return found, err
	}

	found = keyRecords{make([]*keyRecord, len(keys)), warning}
	for i, r := range latest {
		if !isLive(r) {
			continue
		}
		found.Records[i], err = q.newKeyRecord(t, search.decoder, r)
		if err != nil {
			return found, err
		}
		usage.bytes += found.Records[i].Size
	}
	return found, nil
}

func lookupError(topic string, err error) error {
	switch {
	case errors.Is(err, metadata.ErrUnknownTopic):
		return failure(http.StatusNotFound, "there is no topic %q", topic)
	case errors.Is(err, lookup.ErrNotCompacted):
		return failure(http.StatusConflict, "topic %q is not compacted: only a topic with cleanup.policy=compact has "+
			"look-ups by key", topic)
	case errors.Is(err, lookup.ErrTooLarge):
		return tooManyKeys("the records exceed " + formatBytes(MaxLookupBytes) + " together")
	}
	return err
}

// tooManyKeys has its own status, on which a client can divide its request.
func tooManyKeys(reason string) error {
	return failure(http.StatusRequestEntityTooLarge, "%s: ask for fewer keys at a time", reason)
}

func (q *request) newKeyRecord(t *metadata.Topic, decoder *messages.Decoder, found *lookup.Record) (*keyRecord, error) {
	r, err := kafkaRecord(t, found)
	if err != nil {
		return nil, err
	}

	out := &keyRecord{message{Record: messages.FromKafka(r), Size: messages.Size(r)}, found.OtherPartitions}
	return out, q.decodeInto(&out.message, decoder, r, math.MaxInt)
}

func kafkaRecord(t *metadata.Topic, found *lookup.Record) (*kgo.Record, error) {
	r := &kgo.Record{
		Topic: t.Name, Partition: found.Partition, Offset: found.Offset, Timestamp: time.UnixMilli(found.Timestamp),
		Key: found.Key, Value: found.Value,
	}
	err := datafile.EachHeader(found.Headers, func(key, value []byte) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	})
	return r, err
}
