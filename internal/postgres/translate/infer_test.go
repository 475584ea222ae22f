package translate

import (
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/postgres/command"
)

func TestALongListOfParametersTakesOneProbe(t *testing.T) {
	probes := 0
	oids, err := Translator{}.InferTypes("SELECT 1 FROM t WHERE id IN ($1, $2, $3) LIMIT $4", []uint32{0, 23, 0, 0}, func(string) (string, error) {
		probes++
		return "Cannot compare values of type DECIMAL(9,2) and type STRUCT(misfit BOOLEAN) - an explicit cast is required", nil
	})
	if want := []uint32{1700, 23, 1700, 20}; err != nil || probes != 1 || !slices.Equal(oids, want) {
		t.Errorf("got %v after %d probes: %v", oids, probes, err)
	}
}

// FuzzTranslation checks that any query can be probed, and that any place in its translation is one in the query.
func FuzzTranslation(f *testing.F) {
	f.Add("SELECT $1::numeric(3, 1)[], a NOT IN ($2, 1), b = ANY($3), -$4 * 2, 'é'::regclass FROM pg_catalog.pg_class LIMIT $5")
	f.Add("$1 = ) IN ($2 ] ( any ($3)")
	f.Fuzz(func(t *testing.T, text string) {
		for _, c := range command.Parse(text) {
			translated, err := Translator{"korvet"}.SQL(c.Query)
			if err != nil {
				continue
			}
			for offset := range min(len(translated.Text)+1, 500) {
				if origin := translated.Origin(offset); origin < 0 || origin > len(c.Query) {
					t.Fatalf("offset %d comes from %d", offset, origin)
				}
			}
			_, _ = Translator{}.InferTypes(c.Query, make([]uint32, c.Parameters), func(string) (string, error) { return text, nil })
		}
	})
}
