package oauth

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestGroupsAreCompleteOrAnError(t *testing.T) {
	for _, c := range []struct{ claims, name, want string }{
		{`{"groups":["b","a","b"]}`, "groups", "[a b]"},
		{`{"groups":"Data Analysts"}`, "groups", "[Data Analysts]"},
		{`{"groups":null}`, "groups", "[]"},
		{`{"groups":["a"]}`, "", "[]"},
		{`{"realm_access":{"roles":["a"]}}`, "realm_access.roles", "[a]"},
		{`{"https://example.com/groups":["a"]}`, "https://example.com/groups", "[a]"},
		{`{"groups":["a",{"name":"b"}]}`, "groups", "not a list of names"},
		{`{"groups":["a\u0000platform"]}`, "groups", "not a list of names"},
		{`{"hasgroups":true}`, "groups", "has left out"},
		{`{"_claim_names":{"groups":"src1"}}`, "groups", "has left out"},
		{`{"groups":["` + strings.Repeat("a", maxGroupBytes+1) + `"]}`, "groups", "exceeds 32 KiB"},
	} {
		var claims Claims
		if err := json.Unmarshal([]byte(c.claims), &claims); err != nil {
			t.Fatal(err)
		}

		groups, err := claims.Groups(c.name)
		got := fmt.Sprint(groups)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%.80s: got %s, want %s", c.claims, got, c.want)
		}
	}
}
