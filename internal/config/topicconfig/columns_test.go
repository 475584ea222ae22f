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
	for _, bad := range []string{"price", "long", ":long", "price:money", "a:long,a:double", "a:decimal", "a:decimal(39,0)", "a:decimal(2,3)"} {
		if checkColumns(bad) == "" {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestColumnSettingsGiveTypedColumns(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for name, value := range map[string]string{
		valueFormat: "schema", keyFormat: "schema", valueUnwrap: "debezium", remoteColumns: "a:date",
	} {
		own, err := s.Create("t", map[string]string{remoteStorageEnable: "true", name: value})
		if err != nil || !s.Effective("t", own).RemoteTypedColumns {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLocalEpochsNeedFormat9(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, c := range []struct {
		format  int
		typ     string
		refused bool
	}{{8, localTimestamp, false}, {8, localSeconds, true}, {8, localMicros, true}, {9, localSeconds, false}} {
		s.SetFormat(c.format)
		_, err := s.Create("t", typed(remoteColumns, "a:"+c.typ))
		if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "korvet upgrade") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestDecimalsKeepTheirCommas(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	own, err := s.Create("t", typed(remoteColumns, "a:decimal(10,2),b:DECIMAL_BYTES(12, 2),c:date"))
	e, want := s.Effective("t", own), map[string]string{"a": "decimal(10,2)", "b": "decimal_bytes(12,2)", "c": "date"}
	if got := e.DeclaredColumns(); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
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
