package duckdb

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/objstore"
)

// keyTrialTimeout bounds the requests that try a key.
const keyTrialTimeout = 20 * time.Second

// failedInStore matches DuckDB's errors for a table's file that it could not read or write.
var failedInStore = regexp.MustCompile(`(HTTP|IO|Permission|TransactionContext) Error.*\.(avro|parquet)\b`)

// writeKeys gives DuckDB the user's own key for a table in S3 that it is to change. DuckDB prefers a vended key to all
// others, and that key usually cannot write. See docs/adr/sql-command.md.
type writeKeys struct {
	session *Session
	sent    *transcript
	source  atomic.Pointer[string] // describes the key for the last table that a statement changes
}

// loadedTable is the part of the catalog's response that says how to reach a table's files.
type loadedTable struct {
	Location string `json:"metadata-location"`
	Config   map[string]string
}

// choose returns the properties that DuckDB gets in place of the vended ones, or nil.
func (k *writeKeys) choose(ctx context.Context, name string, table loadedTable) map[string]string {
	servedByBroker := strings.HasPrefix(table.Location, "s3:/"+endpoint.Files)
	if !strings.HasPrefix(table.Location, "s3:") || servedByBroker {
		return nil
	}
	vended := objstore.S3FromProperties(table.Config)

	if k.sent.matches(writesTo(name)) {
		properties, source := k.chooseForWrite(ctx, vended, table.Location)
		k.source.Store(&source)
		return properties
	}

	// At the prompt, any statement may be a write.
	_, complete := k.sent.script()
	if !complete && vended.AccessKeyID != "" {
		return tryKey(ctx, k.withEnvironmentKey(vended), table.Location)
	}
	return nil
}

// writesTo matches the statements that change the rows of a table.
func writesTo(table string) *regexp.Regexp {
	name := regexp.QuoteMeta(strings.ToValidUTF8(table, ""))
	return regexp.MustCompile(`(?i)\b(DELETE\s+FROM|MERGE\s+INTO|UPDATE|TRUNCATE(\s+TABLE)?)\s+\S*\b` + name + `\b`)
}

func (k *writeKeys) chooseForWrite(ctx context.Context, vended objstore.S3, location string) (_ map[string]string, source string) {
	const fromEnvironment = "the key in AWS_ACCESS_KEY_ID"
	const fromSecret = "its own secrets"
	configured := k.session.ConfiguredStore(location)

	// Only a store whose address is known is tried. The default would be Amazon's.
	for _, store := range []objstore.S3{vended, configured} {
		if store == (objstore.S3{}) {
			continue
		}
		properties := tryKey(ctx, k.withEnvironmentKey(store), location)
		if properties != nil {
			return properties, fromEnvironment
		}
	}

	properties := tryKey(ctx, configured, location)
	hasSecrets := k.session.hasSecrets(k.sent, createsSecret)
	switch {
	case properties != nil:
		return properties, "the key in korvet's settings"
	case hasSecrets && vended.AccessKeyID != "":
		return map[string]string{}, fromSecret
	case hasSecrets:
		return nil, fromSecret
	case vended.AccessKeyID != "":
		return nil, "the key that the catalog vends"
	case k.session.variable("AWS_ACCESS_KEY_ID") != "":
		return nil, fromEnvironment
	}
	return nil, "no key"
}

func (k *writeKeys) withEnvironmentKey(store objstore.S3) objstore.S3 {
	store.AccessKeyID = k.session.variable("AWS_ACCESS_KEY_ID")
	store.SecretAccessKey = k.session.variable("AWS_SECRET_ACCESS_KEY")
	store.SessionToken = k.session.variable("AWS_SESSION_TOKEN")
	return store
}

// tryKey returns the properties for a store, or nil if it has no key that can read an object. A key for another store
// thus never replaces one that works.
func tryKey(ctx context.Context, options objstore.S3, location string) map[string]string {
	if options.AccessKeyID == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, keyTrialTimeout)
	defer cancel()

	options.Attempts = 2
	store, err := objstore.Open(ctx, location[:strings.LastIndexByte(location, '/')+1], options)
	if err != nil {
		return nil
	}
	_, err = store.Size(ctx, location)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) { // A key that the store refuses gets ErrDenied.
		return nil
	}

	options.Endpoint = cmp.Or(objstore.WorkingEndpoint(ctx, store), cmp.Or(options.Endpoints()...))
	return options.Properties(ctx)
}

// advice explains a change that has failed in the bucket, or returns "".
func (k *writeKeys) advice(printed []byte) string {
	source := k.source.Load()
	if source == nil || !failedInStore.Match(printed) {
		return ""
	}
	return "changing a table needs a key that can write to its bucket, and DuckDB had " + *source + ": " +
		"run the command where the broker's korvet.yml is, or set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, " +
		"AWS_REGION and, outside AWS, AWS_ENDPOINT_URL"
}

// replaceConfig gives the response that has loaded a table other properties.
func replaceConfig(response *http.Response, body []byte, properties map[string]string) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(body, &fields); err != nil {
		return err
	}
	fields["config"], _ = json.Marshal(properties) // A map of strings always encodes.
	body, err := json.Marshal(fields)
	setBody(response, body)
	return err
}

func setBody(response *http.Response, body []byte) {
	response.Body = io.NopCloser(bytes.NewReader(body))
	response.ContentLength = int64(len(body))
	response.Header.Set("Content-Length", strconv.Itoa(len(body)))
	response.Header.Del("ETag")
}
