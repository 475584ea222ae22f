package backfill

import (
	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/query/catalogrelay"
)

// ShownColumns takes the catalog's response to the loading of any table, and returns the columns that a query sees.
func ShownColumns(response []byte) (*catalogrelay.Table, []iceberg.NestedField, error) {
	stored, err := catalogrelay.ParseTable(response)
	if err != nil {
		return nil, nil, err
	}

	awaiting, err := Parse(response)
	if awaiting != nil {
		return stored, awaiting.Fields(), nil
	}
	return stored, stored.Schema.Fields(), err
}
