package config

import (
	"slices"
	"strings"
	"testing"
)

func TestPeerListsAreChecked(t *testing.T) {
	for list, want := range map[string]string{
		"a, b ,c,":                    "",
		"a,b":                         "3, 5 or 7 machines, not 2",
		"a,b,c,d":                     "3, 5 or 7 machines, not 4",
		"a,b,c,d,e,f,g,h,i":           "3, 5 or 7 machines, not 9",
		"a,A:9093,c":                  "lists a:9093 twice",
		"a:9093 b:9093 c:9093":        "",
		"0@a:9093,1@b:9093,2@c:9093":  "must be host:port",
		"tcp://a:1,tcp://b:1,tcp://c": "must be host:port",
		"a:0,b,c":                     "must be host:port",
		"0.0.0.0,b,c":                 "not 0.0.0.0",
	} {
		if got := peerList(list); !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%q: %q, want %q", list, got, want)
		}
	}
}

func TestPeerAddressesHaveOneSpelling(t *testing.T) {
	got, want := Peers{List: "A, b:9193,::1,[::2],[::3]:1"}.Addresses(), []string{"a:9093", "b:9193", "[::1]:9093", "[::2]:9093", "[::3]:1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
