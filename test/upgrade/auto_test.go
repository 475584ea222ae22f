package upgrade

import (
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/test/harness"
)

func TestATableOfFormat7IsConvertedAfterTheUpgrade(t *testing.T) {
	in, old := startRelease(t, harness.Format7)
	in.create("levels", "remote.storage.iceberg.value.format=json")
	in.produce("levels", "a", []byte(`{"value":1,"Day":"1970-01-03"}`))
	in.awaitRows("levels", `Day=1970-01-03 value_value=int(1)`)

	in.upgradeFor("levels", topicconfig.ValueFormatName, topicconfig.AutoFormat)
	in.produce("levels", "b", []byte(`{"value":2,"day":"1970-01-04"}`))
	in.awaitRows("levels", "Day=1970-01-03 value=int(1); Day=1970-01-04 value=int(2)")

	in.requireRefusedBy(old, "levels", "needs-format-8-auto")
}
