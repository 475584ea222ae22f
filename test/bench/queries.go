package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/korvet-io/korvet/test/bench/system"
	"github.com/korvet-io/korvet/test/harness"
)

// The queries measure compares an engine's time on korvet's tables with its time on a baseline: the same live rows in
// an Iceberg table whose files DuckDB wrote.

// querySettings make copies start promptly, and keep a table's files as they were when its baseline was written.
var querySettings = []string{"--korvet.storage.worker.tick-interval=2s", "--korvet.storage.remote.iceberg.merge.enabled=false"}

func (r *runner) runQueries(ctx context.Context) error {
	if !r.wanted["queries"] {
		return nil
	}

	for _, s := range r.systems {
		original, hasTier := s.(*system.Default)
		if !hasTier {
			r.note("the queries measure needs the system default or default-batch")
			continue
		}

		d := *original
		d.Settings = slices.Concat(querySettings, d.Settings)
		if r.keepTables {
			dir, err := os.MkdirTemp("", "korvet-tables-")
			if err != nil {
				return err
			}
			d.Dir = dir
			d.Keep = true
			r.note("%s: the tables and their baselines are kept in %s", d.Name(), dir)
		}
		if err := r.withSystem(ctx, &d, true, (*measurement).queries); err != nil {
			return fmt.Errorf("%s, queries: %w", d.Name(), err)
		}
	}
	return nil
}

func (m *measurement) queries(ctx context.Context) error {
	m.progress("%-7s filling tables", m.name)
	tables, err := m.fillQueryTables(ctx)
	if err != nil {
		return err
	}

	broker := m.system.(*system.Default)
	catalog := broker.URL("/iceberg")
	dir := filepath.Join(broker.Dir, "baseline")
	for _, t := range tables {
		if err := m.writeBaseline(ctx, catalog, t, dir); err != nil {
			return err
		}
	}
	baselines := httptest.NewServer(baselineCatalog(dir, tables))
	defer baselines.Close()

	for _, engine := range m.QueryEngines {
		for _, t := range tables {
			m.progress("%-7s %s on the %s table", m.name, engine, t.kind)
			var timings []timing
			err := runPython(ctx, m.statements(engine, t), &timings, "engine.py", engine, catalog, baselines.URL)
			if err != nil {
				return err
			}
			if err := m.addTimings(engine, t.kind, timings); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeBaseline also checks that the table is what its kind says.
func (m *measurement) writeBaseline(ctx context.Context, catalog string, t queryTable, dir string) error {
	m.progress("%-7s baseline of the %s table", m.name, t.kind)
	var size struct{ Rows, DeadRows, Files, DeleteFiles, Bytes, BaselineBytes int }
	if err := runPython(ctx, nil, &size, "baseline.py", catalog, t.name, filepath.Join(dir, t.kind)); err != nil {
		return err
	}

	if size.Rows != t.rows {
		return fmt.Errorf("the %s table has %d rows, want %d", t.kind, size.Rows, t.rows)
	}
	if (size.DeadRows > 0) != (t.kind == "compacted") {
		return fmt.Errorf("the %s table has %d dead rows", t.kind, size.DeadRows)
	}

	m.note("%s, %s table: %d live and %d dead rows in %s and %s; %d B a live row, and %d B in the baseline",
		m.name, t.kind, size.Rows, size.DeadRows, counted(size.Files, "data file"), counted(size.DeleteFiles, "delete file"),
		size.Bytes/size.Rows, size.BaselineBytes/size.Rows)
	return nil
}

// statements lists a warm-up round and the counted rounds. A round runs each query on both sides, and the side that
// goes first alternates between rounds.
func (m *measurement) statements(engine string, t queryTable) []string {
	var all []string
	for round := range 1 + m.Rounds {
		for _, query := range queries {
			all = append(all, rotated(dialects[engine].sides(query.sql, t), round)...)
		}
	}
	return all
}

// runPython runs a script of the folder python with the engines of test/readers. Its input and output are JSON.
func runPython(ctx context.Context, in, out any, script string, args ...string) error {
	root, err := harness.ModuleRoot()
	if err != nil {
		return err
	}
	engines, err := install(ctx, "readers", "engines")
	if err != nil {
		return fmt.Errorf("install query engines: %w", err)
	}
	input, err := json.Marshal(in)
	if err != nil {
		return err
	}

	args = append([]string{"-B", filepath.Join(root, "test", "bench", "python", script)}, args...)
	command := exec.CommandContext(ctx, filepath.Join(engines, "python", "bin", "python"), args...)
	command.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(root, "test", "readers", "python"))
	command.Stdin = bytes.NewReader(input)
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		return fmt.Errorf("run %s: %w", script, err)
	}
	return json.Unmarshal(output, out)
}
