package views

import (
	"slices"
	"strings"
	"testing"
)

// setOf makes views from texts such as "top mid orders": a name, and those that it uses. A name with m_ is materialized.
func setOf(texts ...string) Set {
	all := Set{}
	for _, text := range texts {
		names := strings.Fields(text)
		v := &View{Name: names[0], Uses: names[1:]}
		if strings.HasPrefix(v.Name, "m_") {
			v.Materialization = &Materialization{}
		}
		all[v.Name] = v
	}
	return all
}

func namesOf(list []*View) (names []string) {
	for _, v := range list {
		names = append(names, v.Name)
	}
	return names
}

func TestReachStopsAtMaterializedViews(t *testing.T) {
	all := setOf("a_top left right", "left z_base", "right m_sums z_base", "z_base orders", "m_sums payments", "unused other")
	r, err := all.Reach([]string{"a_top", "left", "clicks"})

	if got := namesOf(r.Views); err != nil || !slices.Equal(got, []string{"z_base", "left", "right", "a_top"}) {
		t.Errorf("the views are %v, %v", got, err)
	}
	if !slices.Equal(r.Tables, []string{"clicks", "m_sums", "orders"}) {
		t.Errorf("the tables are %v", r.Tables)
	}
}

func TestDerivedViewsFollowThoseThatTheyUse(t *testing.T) {
	all := setOf("a_top m_sums", "m_sums z_base", "z_base orders", "other clicks")
	for name, want := range map[string][]string{"orders": {"z_base", "m_sums", "a_top"}, "m_sums": {"a_top"}, "a_top": nil} {
		if got := namesOf(all.Derived(name)); !slices.Equal(got, want) {
			t.Errorf("from %s: %v, want %v", name, got, want)
		}
	}
}

func TestCyclesAreNamed(t *testing.T) {
	for want, all := range map[string]Set{
		"a uses a":            setOf("a a"),
		": b uses c uses b":   setOf("a b", "b c", "c b"),
		"a uses m_sum uses a": setOf("a m_sum", "m_sum a"),
	} {
		if err := all.CheckAcyclic(); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	if _, err := setOf("a b", "b a").Reach([]string{"a"}); err == nil {
		t.Error("Reach has accepted a cycle")
	}
	check(t, setOf("a b c", "b d", "c d").CheckAcyclic())
}
