package topicstats

import "fmt"

// Recommendation is the recommended codec, with the reason.
type Recommendation struct {
	Codec      string `json:"codec"`
	Dictionary bool   `json:"dictionary"`
	Text       string `json:"text"`
}

const (
	maxUsefulRatio = 0.9 // a codec must shrink values to this fraction to be worth its CPU time
	nearBestRatio  = 1.1 // a codec within this factor of the smallest wins if it takes under half the time
)

// Recommend compares by Redis memory if all rows have it, and otherwise by stored bytes. rows[0] must be the codec
// none.
func Recommend(rows []Row) Recommendation {
	bytes := func(r Row) float64 { return r.RedisBytes }
	unit := "of Redis memory a record"
	for _, r := range rows {
		if r.RedisBytes == 0 {
			bytes = func(r Row) float64 { return r.StoredBytes }
			unit = "a value"
		}
	}
	none, best := rows[0], rows[0]
	for _, r := range rows {
		if bytes(r) < bytes(best) {
			best = r
		}
	}
	if bytes(best) > maxUsefulRatio*bytes(none) {
		text := fmt.Sprintf("%s: no codec makes these values much smaller (%s: %.0f instead of %.0f bytes %s)",
			none.Codec, best.Name(), bytes(best), bytes(none), unit)
		return Recommendation{Codec: none.Codec, Text: text}
	}
	chosen := best
	for _, r := range rows {
		if bytes(r) <= nearBestRatio*bytes(best) &&
			2*(r.CompressUs+r.DecompressUs) < chosen.CompressUs+chosen.DecompressUs {
			chosen = r
		}
	}
	text := fmt.Sprintf("%s: %.1f times less than none (%.0f instead of %.0f bytes %s)",
		chosen.Name(), bytes(none)/bytes(chosen), bytes(chosen), bytes(none), unit)
	return Recommendation{Codec: chosen.Codec, Dictionary: chosen.Dictionary, Text: text}
}
