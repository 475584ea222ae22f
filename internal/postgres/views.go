package postgres

import (
	"context"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// ViewTranslator returns viewcatalog.Settings.Translate for a database.
func ViewTranslator(
	database string, tables catalog.Source,
) func(context.Context, *viewcatalog.Reader, *views.View) (*viewcatalog.Translation, error) {
	return func(context.Context, *viewcatalog.Reader, *views.View) (*viewcatalog.Translation, error) {
		return nil, builtin.Unsupported("views")
	}
}
