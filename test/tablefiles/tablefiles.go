// Package tablefiles reads the current snapshot of an Iceberg table as an engine does, without korvet's readers.
package tablefiles

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/parquet-go/parquet-go"
)

// File is a data file.
type File struct {
	Path    string
	Rows    int64          // according to its manifest
	Deleted map[int64]bool // positions
}

// Files returns the data files of a table's current snapshot. pathOf finds a location in the file system.
func Files(metadata []byte, pathOf func(location string) string) ([]File, error) {
	m, err := table.ParseMetadataBytes(metadata)
	if err != nil || m.CurrentSnapshot() == nil {
		return nil, err
	}
	entries, err := readEntries(m.CurrentSnapshot().ManifestList, pathOf)
	if err != nil {
		return nil, err
	}
	var files []File
	index, sequences := map[string]int{}, map[string]int64{}
	for _, e := range entries {
		if d := e.DataFile(); d.ContentType() == iceberg.EntryContentData {
			index[d.FilePath()], sequences[d.FilePath()] = len(files), e.SequenceNum()
			files = append(files, File{Path: pathOf(d.FilePath()), Rows: d.Count(), Deleted: map[int64]bool{}})
		}
	}
	for _, e := range entries {
		if e.DataFile().ContentType() == iceberg.EntryContentData {
			continue
		}
		path := pathOf(e.DataFile().FilePath())
		err := EachRow(path, []string{"file_path", "pos"}, func(_ int64, v [][]parquet.Value) error {
			of := v[0][0].ByteArray()
			if i, ok := index[string(of)]; ok && sequences[string(of)] <= e.SequenceNum() {
				files[i].Deleted[v[1][0].Int64()] = true
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// readEntries returns the live entries of a manifest list's manifests.
func readEntries(list string, pathOf func(string) string) (all []iceberg.ManifestEntry, _ error) {
	raw, err := os.ReadFile(pathOf(list))
	if err != nil {
		return nil, err
	}
	manifests, err := iceberg.ReadManifestList(bytes.NewReader(raw))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", list, err)
	}
	for _, m := range manifests {
		raw, err := os.ReadFile(pathOf(m.FilePath()))
		if err != nil {
			return nil, err
		}
		entries, err := iceberg.ReadManifest(m, bytes.NewReader(raw), true)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.FilePath(), err)
		}
		all = append(all, entries...)
	}
	return all, nil
}

// EachRow reads some columns of a Parquet file, row by row.
func EachRow(path string, columns []string, take func(position int64, v [][]parquet.Value) error) error {
	f, err := open(path)
	if err != nil {
		return err
	}
	return eachRow(path, f, columns, take)
}

// partitionID is the field id of Kafka's column partition.
const partitionID = 1

// EachRecord is EachRow for Kafka's columns of a data file. Their names are given without the file's prefix.
func EachRecord(path string, columns []string, take func(position int64, v [][]parquet.Value) error) error {
	f, err := open(path)
	if err != nil {
		return err
	}

	prefix := ""
	for _, column := range f.Root().Columns() {
		if column.ID() == partitionID {
			prefix = strings.TrimSuffix(column.Name(), "partition")
		}
	}
	var names []string
	for _, column := range columns {
		names = append(names, prefix+column)
	}
	return eachRow(path, f, names, take)
}

func open(path string) (*parquet.File, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	f, err := parquet.OpenFile(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

func eachRow(path string, f *parquet.File, columns []string, take func(position int64, v [][]parquet.Value) error) (err error) {
	index := map[int]int{}
	for i, column := range f.Schema().Columns() {
		if n := slices.Index(columns, strings.Join(column, ".")); n >= 0 {
			index[i] = n
		}
	}
	position, buf := int64(0), make([]parquet.Row, 64)
	for _, g := range f.RowGroups() {
		rows := g.Rows()
		for err == nil {
			var n int
			n, err = rows.ReadRows(buf)
			for _, row := range buf[:n] {
				v := make([][]parquet.Value, len(columns))
				for _, value := range row {
					if n, wanted := index[value.Column()]; wanted {
						v[n] = append(v[n], value)
					}
				}
				if err := take(position, v); err != nil {
					return errors.Join(err, rows.Close())
				}
				position++
			}
		}
		if errors.Is(err, io.EOF) {
			err = rows.Close()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}
