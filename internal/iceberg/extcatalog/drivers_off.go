//go:build nocatalogs

package extcatalog

import (
	"context"
	"errors"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
)

const hasDrivers = false

// Open fails before it uses these.
const driverKey, dialectKey = "driver", "dialect"

func connect(context.Context, iceberg.Properties) (catalog.Catalog, error) {
	return nil, errors.ErrUnsupported
}
