package caveats

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

const (
	// sampledFiles is how many evenly spaced files have their rows read, and boundedFiles how many their bounds.
	sampledFiles = 3
	boundedFiles = 32
	// sampledRows is how many rows are read at each end of a file.
	sampledRows = 200
	// sampledRuns is how many partitions are read in a file of the tail.
	sampledRuns = 4
	readBytes   = 64 << 10
)

// examine reads a sample of the rows, unless the columns and manifests rule out every finding.
func (t *table) examine(ctx context.Context) (*findings, error) {
	times := newTimeSurvey(t)
	if len(times.columns) > 0 {
		for _, f := range t.chooseFiles(times.columns) {
			err := t.readEnds(ctx, f, typedcolumns.DataColumns(times.columns), times.add)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", f.Location, err)
			}
		}
	}

	return &findings{times: times.result()}, nil
}

// chooseFiles returns the files to read, oldest first. They include one for a column of times that the others lack.
func (t *table) chooseFiles(times []typedcolumns.Column) []file {
	chosen := slices.Clone(t.spread(sampledFiles))
	for _, c := range times {
		covered := slices.ContainsFunc(chosen, func(f file) bool { return f.has(c) })
		if i := t.newestWith(c); !covered && i >= 0 && len(chosen) < 2*sampledFiles {
			chosen = append(chosen, t.files[i])
		}
	}
	return chosen
}

// readEnds passes the first and the last rows of a file to do, with the cells of some columns. It includes deleted rows,
// and may pass a row twice.
func (t *table) readEnds(ctx context.Context, f file, typed []datafile.Column, do func(*datafile.Row)) error {
	src := t.Scanner.Source(f.Location)
	index, err := datafile.OpenTyped(ctx, src, f.Bytes, typed)
	if err != nil {
		return err
	}

	if f.runs == nil {
		return readFileEnds(ctx, index, src, f, do)
	}
	return readRunEnds(ctx, index, src, f, do)
}

func readFileEnds(ctx context.Context, index *datafile.File, src datafile.Source, f file, do func(*datafile.Row)) error {
	q := datafile.Request{Offset: f.First, Bytes: readBytes, Gap: readBytes}
	count := 0
	next, done, err := index.Read(ctx, src, q, func(row *datafile.Row) bool {
		do(row)
		count++
		return count < sampledRows
	})
	if err != nil || done {
		return err
	}

	// As many rows are read at the end as one read has given at the start.
	q.Offset = max(next, f.Last+1-int64(count))
	_, _, err = index.Read(ctx, src, q, func(row *datafile.Row) bool {
		do(row)
		return true
	})
	return err
}

func readRunEnds(ctx context.Context, index *datafile.File, src datafile.Source, f file, do func(*datafile.Row)) error {
	q := datafile.Request{Bytes: readBytes, Gap: readBytes}
	for _, run := range f.runs[:min(len(f.runs), sampledRuns)] {
		headEnd := min(run.From+sampledRows, run.To)
		if err := index.ReadRun(ctx, src, q, run.From, headEnd, do); err != nil {
			return err
		}
		if err := index.ReadRun(ctx, src, q, max(headEnd, run.To-sampledRows), run.To, do); err != nil {
			return err
		}
	}
	return nil
}
