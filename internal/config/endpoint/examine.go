package endpoint

import (
	"net/http"
	"net/url"
)

// examineHeader asks the catalog, when it loads a table, for a record that each of some warnings is about.
const examineHeader = "Korvet-Examine"

// Examine makes a request ask for those records, by the keys of the warnings.
func Examine(h http.Header, keys []string) {
	h.Set(examineHeader, url.Values{"key": keys}.Encode())
}

// Examined returns the keys of Examine.
func Examined(h http.Header) []string {
	values, _ := url.ParseQuery(h.Get(examineHeader)) // A malformed key names no warning.
	return values["key"]
}
