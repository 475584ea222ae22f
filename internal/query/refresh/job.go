package refresh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/security"
)

// job is one refresh or one trial of a view.
type job struct {
	*Refresher
	view   *views.View
	inputs inputs

	sources    map[string]*source // by their tables' names
	own        *source            // the view's table; nil until it is pinned, and if the view has no topic yet
	views      engine.Views       // define viewQuery
	isVolatile bool               // see viewcatalog.Reader.IsVolatile
	plan       *plan
	isRenamed  bool // The view is tried under a new name, and own is the table of its old one.
}

// source is a live table as of one moment.
type source struct {
	id       uuid.UUID // of its topic
	position overlay.Position
	table    *engine.Table
}

// column returns the SQL for one of Kafka's columns, given its id in package datafile.
func (s *source) column(id int) string {
	return sqltext.Identifier(typedcolumns.FixedNames(s.table.Stored.Schema).Of(id))
}

func (s *source) partition() string { return s.column(datafile.PartitionID) }
func (s *source) offset() string    { return s.column(datafile.OffsetID) }

var errDropped = invalid("the view has been dropped")

func invalid(format string, args ...any) *engine.Error {
	return &engine.Error{Kind: engine.Invalid, Message: fmt.Sprintf(format, args...)}
}

// newJob reads a view's sources as of now, with the rights of the caller in ctx. The context that it returns keeps them so.
func (r *Refresher) newJob(ctx context.Context, set views.Set, v *views.View, use viewcatalog.Use) (*job, context.Context, error) {
	if err := r.RefuseSQL(security.CallerFrom(ctx)); err != nil {
		return nil, ctx, invalid("broker %d cannot run the query: %v", r.Cluster.Self().ID, err)
	}
	j := &job{Refresher: r, view: v, inputs: r.inputsOf(set, v, r.topicsByID()), sources: map[string]*source{}}
	if err := r.checkOwner(ctx, v, j.inputs); err != nil {
		return nil, ctx, err
	}

	var names []string
	for _, name := range j.inputs.tables {
		// The set was read before the tables are, so a source that it calls filled is.
		if used := set[name]; used == nil || viewcatalog.IsFilled(used) {
			names = append(names, name)
		} else if use == viewcatalog.ToRun {
			return nil, ctx, fmt.Errorf("the materialized view %s has no result yet", name)
		}
	}
	ctx, err := j.pinSources(ctx, names)
	if err != nil {
		return nil, ctx, err
	}

	reader, err := r.Read(ctx, set, viewcatalog.ToDescribe)
	if err == nil {
		err = reader.AddQuery(ctx, v, viewQuery)
	}
	j.views = reader.Views()
	j.isVolatile = reader.IsVolatile()
	return j, ctx, err
}

// pinSources reads the tables as of one moment. If they are too busy for that, a transaction may be visible in only some of
// them, and the next refresh adds the rest.
func (j *job) pinSources(ctx context.Context, names []string) (context.Context, error) {
	ctx, _ = j.Tables.PinLive(ctx, names)
	for _, name := range names {
		var err error
		j.sources[name], ctx, err = j.pin(ctx, name)
		if err != nil {
			return ctx, err
		}
	}
	return ctx, nil
}

// pin reads one table, unless ctx has it.
func (j *job) pin(ctx context.Context, name string) (*source, context.Context, error) {
	var pinErr error
	entry, pinned := j.Tables.Pinned(ctx, name)
	if pinned == nil {
		ctx, pinErr = j.Tables.PinLive(ctx, []string{name})
		entry, pinned = j.Tables.Pinned(ctx, name)
	}
	if pinned == nil {
		return nil, ctx, cmp.Or[error](pinErr, invalid("the table %s does not exist, or the view's owner may not read it", name))
	}

	table, err := j.Engine.LoadTable(ctx, name, true)
	return &source{id: entry.TopicID, position: pinned.Position, table: table}, ctx, err
}

func (j *job) tableSQL(name string) string {
	return sqltext.Identifier(j.liveNamespace()) + "." + sqltext.Identifier(name)
}

// query returns one of the job's queries. The list of running queries shows it under the view's name.
func (j *job) query(sql string, definitions engine.Views) engine.Query {
	return engine.Query{
		Text: "REFRESH MATERIALIZED VIEW " + j.view.Name, Views: definitions, IsInternal: true, MayRunLong: true,
		Translation: &engine.Translation{SQL: sql, TimeZone: "UTC", Cell: func(_ int, value string) string { return value }},
	}
}

// eachRow runs a query, and passes on each row's cells, of which nil is NULL. They are valid until the function returns.
func (j *job) eachRow(ctx context.Context, q engine.Query, take func(cells [][]byte) error) error {
	cursor, err := j.Engine.Open(ctx, q)
	if err != nil {
		return err
	}
	defer cursor.Close()

	for {
		cells, err := cursor.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = take(cells)
		}
		if err != nil {
			return err
		}
	}
}
