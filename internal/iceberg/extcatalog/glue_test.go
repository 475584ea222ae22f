package extcatalog_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/korvet-io/korvet/internal/iceberg/extcatalog"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
)

func TestGlueTakesTablesBeyondItsLimits(t *testing.T) {
	tabletest.CheckAwkwardTables(t, startGlue(t).settings)
}

func TestGlueListsWhatFits(t *testing.T) {
	text := iceberg.PrimitiveTypes.String
	odd := &iceberg.StructType{FieldList: []iceberg.NestedField{{ID: 6, Name: "a\nb", Type: text}}}
	schema := iceberg.NewSchema(0,
		iceberg.NestedField{ID: 1, Name: "größe", Type: iceberg.PrimitiveTypes.Int64, Doc: "one\ntwo\x00"},
		iceberg.NestedField{ID: 2, Name: "left\nout", Type: text},
		iceberg.NestedField{ID: 3, Name: "long", Type: text, Doc: "a" + strings.Repeat("é", 200)},
		iceberg.NestedField{ID: 4, Name: "LONG", Type: text},
		iceberg.NestedField{ID: 5, Name: "odd", Type: odd})
	m, err := table.NewMetadata(schema, iceberg.UnpartitionedSpec, table.UnsortedSortOrder, "file://"+t.TempDir(),
		iceberg.Properties{"team": "shop", "korvet.end.0": "7"})
	if err != nil {
		t.Fatal(err)
	}

	glue := startGlue(t)
	c, err := extcatalog.Open(glue.settings, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.Table("korvet", "events").Create(t.Context(), m); err != nil {
		t.Fatal(err)
	}

	listing := glue.table("events")
	var got string
	for _, c := range listing.StorageDescriptor.Columns {
		got += fmt.Sprintf("%s|%s|%s\n", *c.Name, *c.Type, aws.ToString(c.Comment))
	}
	want := "größe|bigint|one two?\nlong|string|a" + strings.Repeat("é", 125) + "...\nodd|string|\n"
	if got != want {
		t.Errorf("the columns are\n%swant\n%s", got, want)
	}
	if p := listing.Parameters; p["team"] != "shop" || p["korvet.end.0"] != "" {
		t.Errorf("the parameters are %v, want the team and none of korvet's", p)
	}
}

func TestBadGluePropertiesAreNamed(t *testing.T) {
	for name, value := range map[string]string{"glue.max-retries": "x", "glue.retry-mode": "x", "glue.access-key-id": ""} {
		settings := startGlue(t).settings
		settings.Properties[name] = value
		c, err := extcatalog.Open(settings, nil)
		if err != nil {
			t.Fatal(err)
		}

		_, _, err = c.Table("korvet", "events").Load(t.Context())
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
}
