package topicconfig

import (
	"maps"
	"strings"
	"testing"
)

func TestDeclaredColumnsAreParsed(t *testing.T) {
	got, reason := parseColumns("price:double, dc:date : TIMESTAMP")
	if want := map[string]string{"price": "double", "dc:date": "timestamp"}; !maps.Equal(got, want) {
		t.Errorf("got %v (%s), want %v", got, reason, want)
	}
	for _, bad := range []string{"price", "long", ":long", "price:money", "a:long,a:double"} {
		if checkColumns(bad) == "" {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func FuzzDeclaredColumns(f *testing.F) {
	f.Add("a:long, b:c:Timestamp")
	f.Fuzz(func(t *testing.T, text string) {
		types, _ := parseColumns(text)
		var entries []string
		for name, typ := range types {
			entries = append(entries, name+":"+typ)
		}
		if again, reason := parseColumns(strings.Join(entries, ",")); !maps.Equal(again, types) {
			t.Fatalf("%v was read back as %v: %s", types, again, reason)
		}
	})
}
