//go:build !nocatalogs

package extcatalog

import (
	"context"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"

	// The catalogs register themselves with package catalog, and the database drivers with database/sql.
	_ "github.com/apache/iceberg-go/catalog/rest"
	icesql "github.com/apache/iceberg-go/catalog/sql"
	_ "github.com/uptrace/bun/driver/pgdriver"
	_ "modernc.org/sqlite"
)

const hasDrivers = true

// The properties that select the database of a SQL catalog.
const driverKey, dialectKey = icesql.DriverKey, icesql.DialectKey

// connect returns a client of the catalog that the properties describe.
func connect(ctx context.Context, p iceberg.Properties) (catalog.Catalog, error) {
	switch p["type"] {
	case "glue":
		return connectGlue(ctx, p)
	case "hive":
		return connectHive(p)
	}
	return catalog.Load(ctx, p.Get("name", "korvet"), p)
}
