package chain

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"

	"github.com/apache/iceberg-go/table"
)

// parse parses a metadata file. Errors wrap ErrCorrupt.
func parse(v *Version) (m table.Metadata, err error) {
	defer Corrupted(v.Location, &err)
	// External catalogs may compress the file.
	if strings.HasSuffix(v.Location, ".gz.metadata.json") || strings.HasSuffix(v.Location, ".metadata.json.gz") {
		v.Raw, err = unzip(v.Raw)
		if err != nil {
			return nil, err
		}
	}
	return table.ParseMetadataBytes(v.Raw)
}

// maxUnzipped bounds the decompressed size of a metadata file.
const maxUnzipped = 256 << 20

func unzip(raw []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(raw))
	if err != nil {
		return nil, err
	}
	all, err := io.ReadAll(io.LimitReader(r, maxUnzipped+1))
	if err == nil && len(all) > maxUnzipped {
		err = fmt.Errorf("it has more than %d bytes", maxUnzipped)
	}
	return all, err
}

// Corrupted must be deferred around decoding a metadata file, a manifest or a manifest list with the Iceberg library,
// which panics on some damaged files. It turns a panic or an error into an ErrCorrupt that names the file.
func Corrupted(location string, err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("malformed: %v", p)
	}
	if *err != nil {
		*err = fmt.Errorf("read %s: %w: %w", location, ErrCorrupt, *err)
	}
}
