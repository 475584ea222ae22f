package rewritepaths

import (
	"context"
	"encoding/json"
	"io"
	"strings"

	"github.com/twmb/avro/ocf"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Kind determines how a file is translated.
type Kind int

// The kinds of files. Each but the first has a method of Mapping.
const (
	KindPlain Kind = iota // holds no paths
	KindMetadata
	KindManifestList
	KindManifest
	KindPositionDeletes
)

// The first bytes of Avro and Parquet files.
const (
	avroMagic    = "Obj\x01"
	parquetMagic = "PAR1"
)

// KindOf finds a file's kind without its parent. Engines name their files freely, so it reads the header or the footer.
func KindOf(location string, r io.ReaderAt, size int64) (Kind, error) {
	if strings.HasSuffix(location, ".metadata.json") {
		return KindMetadata, nil
	}

	magic := make([]byte, min(size, int64(len(avroMagic))))
	if err := (source{r}).ReadRange(context.Background(), magic, 0); err != nil {
		return KindPlain, err
	}

	switch string(magic) {
	case avroMagic:
		return kindOfAvro(io.NewSectionReader(r, 0, size))
	case parquetMagic:
		isDeletes, err := datafile.IsDeletes(context.Background(), source{r}, size)
		if isDeletes {
			return KindPositionDeletes, nil
		}
		return KindPlain, err
	}
	return KindPlain, nil
}

func kindOfAvro(r io.Reader) (Kind, error) {
	in, err := ocf.NewReader(r)
	if err != nil {
		return KindPlain, malformed(err)
	}
	defer in.Close()

	var schema struct{ Fields []struct{ Name string } }
	if err := json.Unmarshal(in.Metadata()[schemaKey], &schema); err != nil {
		return KindPlain, malformed(err)
	}

	for _, field := range schema.Fields {
		switch field.Name {
		case "manifest_path":
			return KindManifestList, nil
		case "data_file":
			return KindManifest, nil
		}
	}
	return KindPlain, nil
}
