package console

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
)

// liveTimeout limits the wait for a live table. After it, the console makes do with the copied rows.
const liveTimeout = 5 * time.Second

// liveTable is a table together with the records that are not yet copied to it.
type liveTable struct {
	*inspect.Table
	view    *overlay.Difference // nil if those records are missing
	viewErr error               // why they are
}

// liveTable reads the table of a topic, which the caller must be allowed to read.
func (q *request) liveTable(topic *metadata.Topic) (*liveTable, error) {
	if q.Storage.Tier == nil {
		return nil, errNoTable(topic)
	}
	ctx, cancel := context.WithTimeout(q.ctx, liveTimeout)
	defer cancel()

	for {
		view, viewErr := q.loadView(ctx, topic)
		table := q.tables([]*metadata.Topic{topic}, 2*detailTimeout)[topic.Name]
		switch {
		case table == nil:
			return nil, errNoTable(topic)
		case table.Problem != "":
			return nil, errors.New(table.Problem)
		case viewErr != nil:
			return &liveTable{Table: table, viewErr: viewErr}, nil
		case view.Difference.Snapshot == table.Snapshot:
			return &liveTable{Table: table, view: &view.Difference}, nil
		}
		// A commit came between the two reads, so the table may have rows that the view adds too.
	}
}

func (q *request) loadView(ctx context.Context, topic *metadata.Topic) (*overlay.View, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := q.Live.Sync(ctx, topic.Name, func(name string) bool { return name == topic.Name }); err != nil {
		return nil, err
	}

	entry, ok := q.Metadata.Tables.TableOf(topic.ID)
	if !ok {
		return nil, errNoTable(topic)
	}
	return q.Live.Load(ctx, entry, overlay.Stored)
}

// addFromLiveTable adds to a table's page what only the live table knows. The page does without it if that cannot be read.
func (q *request) addFromLiveTable(topic *metadata.Topic, d *tableDetail) {
	mayRefuse := d.Table.Totals != nil && d.Table.Totals.Lag > 0 && topic.Config.RemoteTypedColumns
	lacksCount := d.Table.LiveRows != nil && d.Table.LiveRows.AtMost
	if !mayRefuse && !lacksCount {
		return
	}

	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	view, err := q.loadView(ctx, topic)
	if err != nil {
		return
	}

	if mayRefuse {
		d.Notices = append(d.Notices, uncopiedRefusals(topic, d, view)...)
	}
	if lacksCount && view.Difference.Snapshot == d.copied.Snapshot {
		d.Table.LiveRows = new(d.copied.RowsOfView(&view.Difference))
	}
}

// uncopiedRefusals returns the notices that refuse queries only because of records which are not yet copied.
func uncopiedRefusals(topic *metadata.Topic, copied *tableDetail, view *overlay.View) (list []notices.Notice) {
	shown := map[string]bool{}
	for _, n := range copied.Notices {
		shown[n.Key()] = true
	}
	for _, u := range copied.Unfilled {
		shown[notices.Notice{Reason: u.Reason}.Key()] = true
	}

	facts := *view.Difference.Facts
	facts.Accepted = topic.Config.AcceptedMisfits()
	for _, n := range facts.Warnings() {
		if n.Refuses != "" && !shown[n.Key()] {
			list = append(list, n)
		}
	}
	return list
}
