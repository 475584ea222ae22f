package cmdline

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
)

// ExpandTabs replaces \t, because a tab is hard to type in a shell.
func ExpandTabs(text string) string { return strings.ReplaceAll(text, `\t`, "\t") }

// ParseDatetime reads --to-datetime and --from-time.
func ParseDatetime(text string) (int64, error) {
	ms, err := units.ParseTime(text, time.Now())
	if err != nil {
		return 0, fmt.Errorf("%q %w", text, err)
	}
	return ms, nil
}

// ParseSchemaVersion reads the value of a flag that selects a version.
func ParseSchemaVersion(flag, text string) (int, error) {
	if strings.EqualFold(units.Trim(text), "latest") {
		return schemas.Latest, nil
	}
	version, err := units.ParseInt(text, 32)
	if err != nil || version < 1 {
		return 0, usage.Errorf("%s must be a number from 1, or latest, not %q", flag, text)
	}
	return int(version), nil
}

// Codecs has the values of --compression.
var Codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}
