package restcatalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// Remote returns the catalog for engines on other machines. It sends them to files for the tables in a directory, which
// they cannot change. For tables in a bucket it is the same as c.
func (c *Catalog) Remote(files *tablefiles.Server) *Catalog {
	remote := *c
	remote.files = files
	return &remote
}

// servesFiles reports whether this catalog's engines read a table's files through the broker.
func (c *Catalog) servesFiles(entry metadata.Table) bool {
	return c.files != nil && tablefiles.Serves(entry)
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
		return badRequest("the table can be read only on the broker's machine: " + err.Error())
	}
	return q.write(tableBody(location, raw, config))
}
