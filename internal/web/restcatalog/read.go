package restcatalog

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// getConfig lists the supported endpoints. The warehouse parameter is ignored.
func (c *Catalog) getConfig(q *call) error {
	endpoints := announced
	if c.settings.ReadOnly {
		endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(e string) bool { return e == commitEndpoint })
	}
	return q.writeJSON(map[string]any{
		"defaults": map[string]string{}, "overrides": map[string]string{}, "endpoints": endpoints,
	})
}

func (c *Catalog) listNamespaces(q *call) error {
	var names []string
	if parent := q.r.URL.Query().Get("parent"); parent == "" {
		names = c.namespaces()
	} else if err := c.checkNamespace(parent); err != nil {
		return err
	}
	names, next, err := q.page(names)
	if err != nil {
		return err
	}

	if tier := c.tier(); tier != nil {
		scheme, _, _ := strings.Cut(tier.Path, ":")
		q.w.Header().Set(endpoint.StoreHeader, scheme)
	}

	list := [][]string{}
	for _, name := range names {
		list = append(list, []string{name})
	}
	return q.writeJSON(map[string]any{"namespaces": list, "next-page-token": next})
}

func (c *Catalog) getNamespace(q *call) error {
	if err := c.checkNamespace(q.names[0]); err != nil {
		return err
	}
	return q.writeJSON(map[string]any{"namespace": []string{c.spelled(q.names[0])}, "properties": map[string]string{}})
}

func (c *Catalog) headNamespace(q *call) error {
	if err := c.checkNamespace(q.names[0]); err != nil {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

// identifier names a table.
type identifier struct {
	Namespace []string `json:"namespace"`
	Name      string   `json:"name"`
}

// listTables lists the tables that the caller may read.
func (c *Catalog) listTables(q *call) error {
	if err := c.checkNamespace(q.names[0]); err != nil {
		return err
	}
	if err := c.syncLive(q.r.Context(), q, ""); err != nil {
		return err
	}
	c.revalidate(q.r.Context(), q.names[0])
	list, err := c.readable(q)
	if err != nil {
		return err
	}

	var names []string
	for _, t := range list {
		names = append(names, t.Name)
	}
	names, next, err := q.page(names)
	if err != nil {
		return err
	}

	identifiers := []identifier{}
	for _, name := range names {
		identifiers = append(identifiers, identifier{Namespace: []string{c.spelled(q.names[0])}, Name: name})
	}
	return q.writeJSON(map[string]any{"identifiers": identifiers, "next-page-token": next})
}

// state reads the latest state of the table that a request names.
func (c *Catalog) state(q *call) (metadata.Table, *tables.State, error) {
	tier, entry, err := c.findAuthorized(q, acl.Read, q.names[0], q.names[1])
	if err != nil {
		return entry, nil, err
	}

	ctx, cancel := context.WithTimeout(q.r.Context(), readTimeout)
	defer cancel()
	s, err := tier.Table(entry).State(ctx)
	return entry, s, err
}

// loadTable responds with the table's metadata file. It ignores the snapshots parameter and includes them all.
func (c *Catalog) loadTable(q *call) error {
	if c.isLive(q.names[0]) {
		return c.loadLive(q)
	}
	if err := c.prepareDelete(q); err != nil {
		return err
	}

	entry, s, err := c.state(q)
	if err != nil {
		return err
	}
	if c.confirmColumns(q, entry, s.MetadataLocation()) {
		return nil
	}

	raw, err := c.copiedMetadata(q, entry, s)
	if err != nil {
		return err
	}
	return c.writeTable(q, entry, s.MetadataLocation(), raw)
}

// confirmColumns implements endpoint.ColumnsHeader, and reports whether it has responded.
func (c *Catalog) confirmColumns(q *call, entry metadata.Table, location string) bool {
	ctx := q.r.Context()
	if !endpoint.IsQuery(ctx) {
		return false
	}
	topic := c.topicOf(ctx, entry) // Its settings decide whether a column awaits a backfill.
	if topic == nil {
		return false
	}

	tag := etag(location, strconv.AppendInt(nil, topic.Version, 10))
	q.w.Header().Set(endpoint.ColumnsHeader, tag)
	if q.r.Header.Get(endpoint.ColumnsHeader) != tag {
		return false
	}
	q.w.WriteHeader(http.StatusNotModified)
	return true
}

// writeTable responds with a table's metadata, unless the client has it.
func (c *Catalog) writeTable(q *call, entry metadata.Table, location string, raw []byte) error {
	c.auditLoad(q, entry)
	if c.servesFiles(entry) {
		return c.writeServedTable(q, entry, location, raw)
	}

	config := c.vended(q)
	tag := etag(location, config)
	q.w.Header().Set("ETag", tag)
	if matchesETag(q.r.Header.Values("If-None-Match"), tag) {
		q.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	return q.write(tableBody(location, raw, config))
}

// vended returns Settings.Vended as JSON.
func (c *Catalog) vended(q *call) []byte {
	if c.settings.Vended == nil {
		return []byte("{}")
	}
	config, _ := json.Marshal(c.settings.Vended(q.r.Context())) // A map of strings always encodes.
	return config
}

func (c *Catalog) headTable(q *call) error {
	var err error
	if c.isLive(q.names[0]) {
		_, err = c.findLive(q.r.Context(), q)
	} else {
		_, _, err = c.state(q)
	}
	if err != nil {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

// tableBody wraps a table's metadata file in a response body. config is nil in the response to a commit.
func tableBody(location string, metadata, config []byte) []byte {
	quoted, err := json.Marshal(location)
	if err != nil {
		panic("catalog: " + err.Error()) // unreachable: a string always encodes
	}
	body := slices.Concat([]byte(`{"metadata-location":`), quoted, []byte(`,"metadata":`), metadata)
	if config != nil {
		body = slices.Concat(body, []byte(`,"config":`), config)
	}
	return append(body, '}')
}

// withProperties returns a table's metadata with its properties changed.
func withProperties(raw []byte, change func(properties map[string]string)) (_ []byte, err error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	properties := map[string]string{}
	if err := json.Unmarshal(fields["properties"], &properties); err != nil {
		return nil, err
	}

	change(properties)
	fields["properties"], err = json.Marshal(properties)
	if err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}

// etag identifies a loadTable response. Hashing the location is enough, because metadata files never change.
func etag(location string, config []byte) string {
	sum := sha256.Sum256(slices.Concat([]byte(location), []byte{0}, config))
	return `W/"` + hex.EncodeToString(sum[:16]) + `"`
}

func matchesETag(ifNoneMatch []string, tag string) bool {
	for _, list := range ifNoneMatch {
		for candidate := range strings.SplitSeq(list, ",") {
			candidate = strings.TrimSpace(candidate)
			if candidate == "*" || strings.TrimPrefix(candidate, "W/") == strings.TrimPrefix(tag, "W/") {
				return true
			}
		}
	}
	return false
}
