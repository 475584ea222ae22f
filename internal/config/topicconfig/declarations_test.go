package topicconfig

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestDeclaredColumnsAreParsed(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	const text = `price:double, dc:date : TIMESTAMP,a:decimal(10,2),b:DECIMAL_BYTES(12, 2),x<y:int,q"r:uuid,count(*):long,` +
		` "a, b: ""c"" <d.e" :binary,l : List< map<int , struct<x:float, "y>, ""z":list<decimal (3,1)>, X2:float>>>,` +
		`s:struct<a:long,b:long,c:long>,t:struct<a:long,b:long,c:long>,user.id:long`
	want := []Declaration{
		{Field: "price", Type: "double"}, {Field: "dc:date", Type: "timestamp"}, {Field: "a", Type: "decimal(10,2)"},
		{Field: "b", Type: "decimal_bytes(12,2)"}, {Field: "x<y", Type: "int"}, {Field: `q"r`, Type: "uuid"},
		{Field: "count(*)", Type: "long"}, {Field: `a, b: "c" <d.e`, Type: "binary", IsQuoted: true},
		{Field: "l", Type: `list<map<int,struct<x:float,"y>, ""z":list<decimal(3,1)>,X2:float>>>`},
		{Field: "s", Type: "struct<a:long,b:long,c:long>"}, {Field: "t", Type: "struct<a:long,b:long,c:long>"},
		{Field: "user.id", Type: "long"},
	}

	own, err := s.Create("t", typed(remoteColumns, text))
	e := s.Effective("t", own)
	got := e.DeclaredColumns()
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("got %v (%v), want %v", got, err, want)
	}
	if got[7].IsPath() || !got[11].IsPath() {
		t.Error("only a name with dots and without quotes is a path")
	}
}

func lists(depth int) string {
	return strings.Repeat("list<", depth) + "long" + strings.Repeat(">", depth)
}

func longs(n int) string {
	entries := make([]string, n)
	for i := range entries {
		entries[i] = fmt.Sprintf("c%d:long", i)
	}
	return strings.Join(entries, ",")
}

func TestInvalidDeclarationsAreExplained(t *testing.T) {
	for text, want := range map[string]string{
		"price": "the types are", "long": "no name", ":long": "no name", `"":long`: "no name", "price:money": "the types are",
		"a:long,a:double": "twice", `a:long,"a":double`: "twice", "a:decimal": "the types are",
		"a:decimal(39,0)": "the types are", "a:decimal(2,3)": "the types are", "a:list": "the types are",
		"a:list<long": "must end with >", "a:list<long>>": "the types are", "a:list<long,long>": "one type",
		"a:map<double,long>": "string, int or long", "a:map<string>": "two types", "a:struct<>": "name:type",
		"a:struct<b c:long>": "name:type", `a:struct<"b:long>`: "name:type", "a:struct<b:long,B:long>": "twice",
		"a.b:list<long>": "top-level", "a:" + lists(MaxTypeNesting+1): "levels", longs(MaxDeclaredColumns + 1): "at most",
	} {
		if reason := checkColumns(text); !strings.Contains(reason, want) {
			t.Errorf("%.60s: %.200q, want %q", text, reason, want)
		}
	}
}

func TestNewDeclarationsNeedFormat9(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for text, isNew := range map[string]bool{
		"a:" + localTimestamp: false, longs(256): false, longs(257): true, "a:" + localSeconds: true, "a:" + localMicros: true,
		"a:int": true, "a:float": true, "a:uuid": true, "a:binary": true, "a:" + lists(MaxTypeNesting): true, `"a":long`: true,
	} {
		s.SetFormat(8)
		_, err := s.Create("t", typed(remoteColumns, text))
		if (err != nil) != isNew || (err != nil && !strings.Contains(err.Error(), "korvet upgrade")) {
			t.Errorf("%.60s in format 8: %v", text, err)
		}

		s.SetFormat(9)
		if _, err := s.Create("t", typed(remoteColumns, text)); err != nil {
			t.Errorf("%.60s in format 9: %v", text, err)
		}
	}
}

func TestMaterializedViewsNeedFormat9(t *testing.T) {
	s := schema(t, Options{})
	s.SetFormat(8)
	if _, err := s.Create("t", map[string]string{MaterializedViewName: "true"}); err == nil {
		t.Error("the marker was accepted")
	}
}

func FuzzDeclaredColumns(f *testing.F) {
	f.Add("a:long, b:c:Timestamp")
	f.Add(`"a,""b":map<int,struct<x:decimal(3,1),"y>":list<uuid>>>,c:json`)
	f.Fuzz(func(t *testing.T, text string) {
		declared, _ := parseColumns(text)
		var entries []string
		for _, d := range declared {
			entries = append(entries, QuoteName(d.Field)+":"+d.Type)
		}

		again, reason := parseColumns(strings.Join(entries, ","))
		same := func(a, b Declaration) bool { return a.Field == b.Field && a.Type == b.Type && !a.IsPath() }
		if !slices.EqualFunc(again, declared, same) {
			t.Fatalf("%v was read back as %v: %s", declared, again, reason)
		}
	})
}
