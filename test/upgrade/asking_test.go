package upgrade

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestCommandsSayThatABrokerIsTooOldToAskAndUpgradeItLater(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{
		Own: true, Binary: harness.Release(t, harness.Format7),
		Args: []string{"--korvet.storage.remote.path=file://" + t.TempDir()},
	})
	expect := func(line string, fails bool, texts ...string) {
		t.Helper()
		out, err := run(t, harness.Binary(t), append(strings.Fields(line), "-b", b.Addr)...)
		for _, text := range texts {
			if (err != nil) != fails || !strings.Contains(out, text) {
				t.Errorf("korvet %s ends with %v, and should print %q:\n%s", line, err, text, out)
			}
		}
	}

	const tooOld = "the broker is not korvet 0.8.0 or later"
	expect("topics create trips --table json", false, "created")
	expect("doctor", false, "are not checked: "+tooOld, "connected to broker 0")
	for _, line := range []string{"tables verify trips", "tables rewrite trips", "upgrade"} {
		expect(line, true, tooOld)
	}

	b.Upgrade()
	expect("upgrade --dry-run", false, "from 7 to 9. Nothing was changed")
	expect("upgrade", false, "Upgraded the storage format from 7 to 9")
	expect("topics create rides --table auto", false, "created")
}
