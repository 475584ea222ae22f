// Package topicstats samples a topic and measures each storage codec on its values: size, time and Redis memory.
package topicstats

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/record/compress"
)

// Record is a record of the topic, as it would be stored.
type Record struct {
	Key, Value []byte // nil: null
	Headers    []byte // the header section of record format v2; nil: none
	Offset     int64
	Timestamp  int64 // ms
	Stamped    bool  // LogAppendTime: the entry's id holds the timestamp, so it needs no field
}

// Row is the measurement of one Method. Times are medians.
type Row struct {
	Codec        string  `json:"codec"`
	Dictionary   bool    `json:"dictionary"`
	StoredBytes  float64 `json:"stored_bytes"`          // mean per value
	Ratio        float64 `json:"ratio"`                 // original size divided by stored size
	CompressUs   float64 `json:"compress_us"`           // per value
	DecompressUs float64 `json:"decompress_us"`         // per value
	RedisBytes   float64 `json:"redis_bytes,omitempty"` // memory of a record with all its fields; 0: not measured
	Present      bool    `json:"present"`               // the topic's current setting
}

// Name returns the method's display name.
func (r Row) Name() string {
	if r.Dictionary {
		return r.Codec + " + dictionary"
	}
	return r.Codec
}

// DictionaryBytes is the size of the trained dictionary, the same as a broker's default.
const DictionaryBytes = 32 << 10

// ErrNoValues means that there is nothing to measure.
var ErrNoValues = errors.New("none of the records has a value")

// Method is one way of storing values.
type Method struct {
	Codec      compress.Codec
	Dictionary *compress.Dictionary
}

// Split alternates records between a training set and a measured set. Measuring a dictionary on its own training values
// would overstate its benefit.
func Split(records []Record) (training, measured []Record) {
	for i, r := range records {
		if i%2 == 0 {
			training = append(training, r)
		} else {
			measured = append(measured, r)
		}
	}
	if len(measured) == 0 {
		measured = training
	}
	return training, measured
}

// Methods returns all codecs, plus zstd with a dictionary if one can be trained on the records.
func Methods(training []Record) ([]Method, error) {
	methods := []Method{
		{Codec: compress.None}, {Codec: compress.Gzip}, {Codec: compress.Snappy}, {Codec: compress.LZ4},
		{Codec: compress.Zstd},
	}
	var values [][]byte
	for _, r := range training {
		values = append(values, r.Value)
	}
	blob, err := compress.Train(values, DictionaryBytes, 1)
	if errors.Is(err, compress.ErrUntrainable) {
		return methods, nil
	}
	if err != nil {
		return nil, fmt.Errorf("train dictionary: %w", err)
	}
	dictionary, err := compress.NewDictionary(blob)
	if err != nil {
		return nil, fmt.Errorf("read trained dictionary: %w", err)
	}
	return append(methods, Method{Codec: compress.Zstd, Dictionary: dictionary}), nil
}

// warmUp is how many values each codec sees before it is timed.
const warmUp = 50

// Measure compresses and decompresses the records' values, timing them with now.
func Measure(m Method, records []Record, now func() time.Time) (Row, error) {
	row := Row{Codec: m.Codec.String(), Dictionary: m.Dictionary != nil}
	var raw, stored int
	var compressing, decompressing []time.Duration
	var frame, decoded []byte
	for i := -min(warmUp, len(records)); i < len(records); i++ {
		value := records[max(i, -i-1)].Value
		if value == nil {
			continue
		}
		begin := now()
		frame = m.Codec.Append(frame[:0], value, m.Dictionary)
		middle := now()
		var err error
		decoded, err = m.Codec.Decode(decoded[:0], frame, len(value), m.Dictionary)
		end := now()
		if err != nil || !bytes.Equal(decoded, value) {
			return row, fmt.Errorf("%s: a value of %d bytes does not decompress to the original: %w", row.Name(),
				len(value), err)
		}
		if i < 0 {
			continue
		}
		raw += len(value)
		stored += len(frame)
		compressing = append(compressing, middle.Sub(begin))
		decompressing = append(decompressing, end.Sub(middle))
	}
	if len(compressing) == 0 {
		return row, ErrNoValues
	}
	row.StoredBytes = float64(stored) / float64(len(compressing))
	row.Ratio = float64(raw) / float64(max(1, stored))
	row.CompressUs, row.DecompressUs = medianUs(compressing), medianUs(decompressing)
	return row, nil
}

func medianUs(all []time.Duration) float64 {
	slices.Sort(all)
	return float64(all[len(all)/2]) / float64(time.Microsecond)
}
