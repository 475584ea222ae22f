package tables

import (
	"bytes"
	"fmt"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/fileio"
)

// readList reads which manifests a snapshot has. chain.ErrCorrupt.
func readList(io fileio.IO, s *table.Snapshot) ([]iceberg.ManifestFile, error) {
	raw, err := io.ReadFile(s.ManifestList)
	if err != nil {
		return nil, fmt.Errorf("read manifest list: %w", err)
	}
	return parseList(s.ManifestList, raw)
}

func parseList(location string, raw []byte) (list []iceberg.ManifestFile, err error) {
	defer chain.Corrupted(location, &err)
	return iceberg.ReadManifestList(bytes.NewReader(raw))
}

// readManifest reads which files a manifest has. chain.ErrCorrupt.
func readManifest(io fileio.IO, m iceberg.ManifestFile) ([]iceberg.ManifestEntry, error) {
	raw, err := io.ReadFile(m.FilePath())
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	return parseManifest(m, raw)
}

func parseManifest(m iceberg.ManifestFile, raw []byte) (entries []iceberg.ManifestEntry, err error) {
	defer chain.Corrupted(m.FilePath(), &err)
	for e, err := range m.Entries(fileio.Held{m.FilePath(): raw}, true) {
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}
