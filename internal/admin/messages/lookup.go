package messages

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// MaxLookupKeys is the most keys that one request to a broker's HTTP port may look up.
const MaxLookupKeys = 100

// maxErrorBytes bounds what is read of a response that reports a failure.
const maxErrorBytes = 64 << 10

// KeyLookup finds the latest records of keys through a broker's HTTP port, since Kafka's protocol has no such request.
type KeyLookup struct {
	Client    *http.Client
	Authorize func(*http.Request) error
	Port      *url.URL
	Topic     string
	Encoding  string       // of the keys: base64, hex, json or, for text and other bytes as they are, empty
	Warn      func(string) // may be nil
}

// Latest is the latest record of a key, as the broker has decoded it.
type Latest struct {
	Record
	KeyDecoded      *DecodedText `json:"key_decoded"`
	ValueDecoded    *DecodedText `json:"value_decoded"`
	OtherPartitions []int32      `json:"other_partitions"`
}

// DecodedText is a key or value that has a schema.
type DecodedText struct {
	SchemaID string `json:"schema_id"`
	JSON     string `json:"json"`
	Error    string `json:"error"` // why the bytes do not match the schema
}

// LookupError is a broker's refusal of a look-up.
type LookupError struct {
	Status  int    `json:"code"`
	Message string `json:"message"`
}

func (e *LookupError) Error() string { return e.Message }

// Find returns one record for each of up to MaxLookupKeys keys, or nil for a key that has none.
// If the records are too large for one response, it asks for them in parts.
func (l *KeyLookup) Find(ctx context.Context, keys []string) ([]*Latest, error) {
	if l.Encoding == "" && len(keys) > 1 && slices.ContainsFunc(keys, isBinary) { // Base64 would hide the others' text.
		return l.findInHalves(ctx, keys)
	}

	records, err := l.request(ctx, keys)
	refusal, refused := errors.AsType[*LookupError](err)
	if !refused || refusal.Status != http.StatusRequestEntityTooLarge || len(keys) == 1 {
		return records, err
	}
	return l.findInHalves(ctx, keys)
}

func isBinary(key string) bool { return !utf8.ValidString(key) }

func (l *KeyLookup) findInHalves(ctx context.Context, keys []string) (records []*Latest, _ error) {
	for half := range slices.Chunk(keys, (len(keys)+1)/2) {
		more, err := l.Find(ctx, half)
		if err != nil {
			return nil, err
		}
		records = append(records, more...)
	}
	return records, nil
}

func (l *KeyLookup) request(ctx context.Context, keys []string) ([]*Latest, error) {
	request, err := l.newRequest(ctx, keys)
	if err != nil {
		return nil, err
	}
	response, err := l.Client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, refusalOf(response)
	}

	var result struct {
		Records []*Latest `json:"records"`
		Warning string    `json:"warning"`
	}
	if err := json.NewDecoder(response.Body).Decode(&result); err != nil {
		return nil, fmt.Errorf("read the response of %s: %w", l.Port.Host, err)
	}
	if len(result.Records) != len(keys) {
		return nil, fmt.Errorf("%s returned %d records for %d keys", l.Port.Host, len(result.Records), len(keys))
	}
	if result.Warning != "" && l.Warn != nil {
		l.Warn(result.Warning)
	}
	return result.Records, nil
}

func (l *KeyLookup) newRequest(ctx context.Context, keys []string) (*http.Request, error) {
	encoding, texts := l.Encoding, keys
	if encoding == "" && slices.ContainsFunc(keys, isBinary) { // JSON would replace the bytes that are not UTF-8.
		encoding, texts = "base64", nil
		for _, key := range keys {
			texts = append(texts, base64.StdEncoding.EncodeToString([]byte(key)))
		}
	}
	body, _ := json.Marshal(map[string]any{"keys": texts, "encoding": encoding}) // Strings always encode.

	address := l.Port.String() + "/api/v1/topics/" + url.PathEscape(l.Topic) + "/keys"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	return request, l.Authorize(request)
}

func refusalOf(response *http.Response) error {
	var body struct {
		Error *LookupError `json:"error"`
	}
	if json.NewDecoder(io.LimitReader(response.Body, maxErrorBytes)).Decode(&body) == nil && body.Error != nil {
		return body.Error
	}
	return &LookupError{response.StatusCode, fmt.Sprintf("%s responded with status %d: it may be no broker, or have "+
		"korvet.console.enabled=false", response.Request.URL.Host, response.StatusCode)}
}

// Kafka returns the record with its position, and with any timestamp.
func (l *Latest) Kafka() (*kgo.Record, error) {
	untimed := l.Record
	untimed.Timestamp = 0
	r, err := untimed.ToKafka()
	if err != nil {
		return nil, err
	}
	r.Offset = l.Offset
	r.Timestamp = time.UnixMilli(l.Timestamp)
	return r, nil
}
