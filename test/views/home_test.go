package views

import (
	"testing"

	"github.com/korvet-io/korvet/internal/util/testhome"
)

func TestMain(m *testing.M) { testhome.Run(m) }
