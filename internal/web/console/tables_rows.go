package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	defaultRows = 20
	maxRows     = 100
	// rowsTimeout bounds the search for rows. What it has found by then is shown.
	rowsTimeout = requestTimeout / 2
)

type tableRows struct {
	inspect.Sample
	Warning string `json:"warning,omitempty" doc:"Why newer rows may be missing."`
}

// getRows reads the live table's files, not the log, so that it shows what a query would.
func getRows(q *request) error {
	topic, err := q.topic(acl.Read)
	if err != nil {
		return err
	}
	limit, err := q.integer("limit", defaultRows, 1, maxRows)
	if err != nil {
		return err
	}
	table, err := q.liveTable(topic)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(q.ctx, rowsTimeout)
	defer cancel()
	sample, err := inspect.NewestRows(ctx, q.Storage.Tier.Store, table.Table, table.view, int(limit))
	if err != nil && len(sample.Rows) == 0 {
		return err
	}
	writeJSON(q.w, http.StatusOK, tableRows{*sample, q.warning(cmp.Or(err, table.viewErr))})
	return nil
}

func errNoTable(topic *metadata.Topic) error {
	if topic.Config.RemoteStorage {
		return failure(http.StatusNotFound, "topic %q has no table yet: a storage worker creates it", topic.Name)
	}
	return failure(http.StatusNotFound, "topic %q has no table: set remote.storage.enable=true on it", topic.Name)
}

// rowsVersion changes whenever a live table's rows may have, which makes its page read them again. It is empty if the
// partitions were not measured.
func rowsVersion(t *inspect.Table, usage []inspect.Usage) string {
	if len(usage) == 0 {
		return ""
	}

	var bounds int64
	for _, u := range usage {
		bounds += u.Start + u.End
	}
	return fmt.Sprint(t.Version, bounds)
}
