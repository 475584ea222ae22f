package tablefiles

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/parquet-go/parquet-go"
)

// Search returns an error if a file below a directory has a text, as it is or in a Parquet value.
func Search(dir string, text []byte) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() && entry.Name() != "ballast" {
			content, err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the brokers keep working
			return nil
		}

		if err == nil && strings.HasSuffix(path, ".parquet") {
			content, err = parquetValues(content)
		}
		if bytes.Contains(content, text) {
			return fmt.Errorf("%s still has %s", path, text)
		}
		return err
	})
}

// parquetValues returns all values of a file, one after the other.
func parquetValues(content []byte) (all []byte, err error) {
	reader := parquet.NewReader(bytes.NewReader(content))
	defer func() { _ = reader.Close() }()

	rows := make([]parquet.Row, 64)
	for err == nil {
		var n int
		n, err = reader.ReadRows(rows)
		for _, row := range rows[:n] {
			for _, value := range row {
				all = value.AppendBytes(all)
			}
		}
	}

	if errors.Is(err, io.EOF) {
		return all, nil
	}
	return nil, err
}
