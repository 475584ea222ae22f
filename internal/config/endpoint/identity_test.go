package endpoint

import (
	"net/http"
	"testing"
)

func TestACopyIsToldFromItsOriginal(t *testing.T) {
	here := []string{"a:9092"}
	original := Identity{"cluster", "1", "run", here}
	header := http.Header{}
	original.SetHeaders(header)

	for name, c := range map[string]struct {
		other Identity
		want  Relation
	}{
		"its HTTP port":                     {IdentityIn(header), Same},
		"another of its brokers":            {Identity{"cluster", "1", "run", []string{"b:9092"}}, Same},
		"another cluster in its Redis":      {Identity{"other", "1", "run", here}, Unrelated},
		"a copy that lists its brokers":     {Identity{"cluster", "1", "other", here}, Copy},
		"a restore to a hosted Redis":       {Identity{"cluster", "2", "", here}, Copy},
		"its HTTP port of an old release":   {Identity{Cluster: "cluster", Brokers: []string{":9092"}}, Same},
		"an old copy on another port":       {Identity{Cluster: "cluster", Brokers: []string{":19092"}}, Copy},
		"an old copy on another machine":    {Identity{Cluster: "cluster", Brokers: []string{"b:9092"}}, Copy},
		"a hosted Redis without any broker": {Identity{Cluster: "cluster", Generation: "1"}, SameOrCopy},
	} {
		if got, reverse := original.Compare(c.other), c.other.Compare(original); got != c.want || reverse != c.want {
			t.Errorf("%s: got %d, and %d in reverse, want %d", name, got, reverse, c.want)
		}
	}
}
