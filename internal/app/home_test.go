package app

import (
	"testing"

	"github.com/korvet-io/korvet/internal/query/confine"
	"github.com/korvet-io/korvet/internal/util/testhome"
)

func TestMain(m *testing.M) {
	confine.Enter() // A broker starts DuckDB through its own executable.
	testhome.Run(m)
}
