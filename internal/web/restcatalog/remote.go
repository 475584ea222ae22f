package restcatalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// Served returns the catalog that sends engines to files, where they can read the tables but not change them.
func (c *Catalog) Served(files *tablefiles.Server) *Catalog {
	served := c.Remote(files)
	served.servesBuckets = true
	return served
}

// Remote returns a catalog that is like Served for tables in a directory. For a bucket it is the same as c,
// because engines use it to write to buckets.
func (c *Catalog) Remote(files *tablefiles.Server) *Catalog {
	remote := *c
	remote.files = files
	return &remote
}

// servesFiles reports whether this catalog's engines read a table's files through the broker.
func (c *Catalog) servesFiles(entry metadata.Table) bool {
	return c.files != nil && (c.servesBuckets || tablefiles.InDirectory(entry.Location))
}

// writeServedTable responds with translated metadata and new credentials. It sends no ETag, with which an engine would
// keep its old credentials for as long as the table does not change.
func (c *Catalog) writeServedTable(q *call, entry metadata.Table, location string, raw []byte) error {
	properties, err := c.files.Vend(q.r, entry)
	if errors.Is(err, tablefiles.ErrNotAdmitted) {
		return problem{http.StatusForbidden, "ForbiddenException", err.Error()}
	} else if err != nil {
		return err
	}
	config, err := json.Marshal(properties)
	if err != nil {
		return fmt.Errorf("encode credentials: %w", err)
	}

	mapping := tablefiles.Mapping(entry)
	location, pathErr := mapping.Path(location)
	raw, err = mapping.Metadata(raw)
	if err := errors.Join(pathErr, err); err != nil {
		return badRequest("the table can be read only from its store: " + err.Error())
	}

	if isRecentJavaClient(q.r) {
		raw, err = withWriteAdvice(raw)
		if err != nil {
			return fmt.Errorf("add table property: %w", err)
		}
	}
	return q.write(tableBody(location, raw, config))
}

// locationProvider is the table property that names the Java class which chooses the paths of new files.
const locationProvider = "write.location-provider.impl"

// isRecentJavaClient reports whether a request is from Iceberg's Java library 1.9 or later. These versions are known to
// read a table whose location provider they cannot load.
func isRecentJavaClient(r *http.Request) bool {
	var major, minor int
	_, err := fmt.Sscanf(r.Header.Get("X-Client-Version"), "Apache Iceberg %d.%d", &major, &minor)
	return err == nil && major == 1 && minor >= 9
}

// withWriteAdvice makes the advice a table's location provider. Spark and Trino show why an upload was refused only in
// a stack trace, but they quote a provider that they cannot load, and stop before they write.
func withWriteAdvice(raw []byte) ([]byte, error) {
	return withProperties(raw, func(properties map[string]string) {
		if _, chosen := properties[locationProvider]; !chosen {
			properties[locationProvider] = "(" + tablefiles.WriteAdvice + ")"
		}
	})
}
