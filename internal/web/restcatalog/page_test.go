package restcatalog

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestListsArePagedOnlyForRequestsWithAToken(t *testing.T) {
	t.Parallel()
	w := newFixture(t, Settings{Namespace: "n", Live: func() LiveTables { return &fixedViews{} }}, "b", "a")
	for _, list := range []struct{ path, field, item, first, second string }{
		{"/v1/namespaces", "namespaces", `[%q]`, "n", "n_live"},
		{"/v1/namespaces/n/tables", "identifiers", `{"namespace":["n"],"name":%q}`, "a", "b"},
		{"/v1/namespaces/n_live/tables", "identifiers", `{"namespace":["n_live"],"name":%q}`, "a", "b"},
	} {
		page := func(next string, names ...string) string {
			for i, name := range names {
				names[i] = fmt.Sprintf(list.item, name)
			}
			return fmt.Sprintf(`{%q:[%s],"next-page-token":%s}`, list.field, strings.Join(names, ","), next)
		}
		all := page("null", list.first, list.second)

		for query, want := range map[string]string{
			"":                                   all,
			"pageSize=1":                         all,
			"pageToken=":                         all,
			"pageSize=2&pageToken=":              all,
			"pageSize=1&pageToken=":              page(`"`+list.first+`"`, list.first),
			"pageSize=1&pageToken=" + list.first: page("null", list.second),
			"pageToken=" + list.first + "0":      page("null", list.second), // a name that has been deleted
			"pageToken=z":                        page("null"),
		} {
			if got := w.send("GET", list.path+"?"+query, ""); strings.TrimSpace(got.body) != want {
				t.Errorf("%s?%s: %s, want %s", list.path, query, got.body, want)
			}
		}
		for _, size := range []string{"0", "-1", "1.5", "x", "99999999999999999999"} {
			if got := w.send("GET", list.path+"?pageToken=&pageSize="+size, ""); got.status != http.StatusBadRequest {
				t.Errorf("%s with size %s: status %d", list.path, size, got.status)
			}
		}
	}
}
