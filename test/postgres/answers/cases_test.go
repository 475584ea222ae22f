package answers

import (
	"regexp"
	"strings"
	"testing"
)

// queryCase is a paragraph of a file in testdata/queries. Its first comment is its name. These comments may follow:
//
//	-- parameter: TEXT               the next parameter, which is sent without a type
//	-- fails: SQLSTATE               PostgreSQL's error
//	-- differs (SECTION): DIFFERENCE an accepted difference, as compare words it
//
// SECTION is the heading in docs/reference/postgres-dialect.md under which users learn of the difference.
type queryCase struct {
	name, query string
	parameters  [][]byte
	sqlState    string
	differences []string
}

var annotation = regexp.MustCompile(`^-- (parameter|fails|differs \((.+?)\)): (.*)`)

func readCases(t *testing.T, path string) (cases []queryCase) {
	page := read(t, "../../../docs/reference/postgres-dialect.md")
	for paragraph := range strings.SplitSeq(strings.TrimSpace(read(t, path)), "\n\n") {
		name, rest, _ := strings.Cut(paragraph, "\n")
		c := queryCase{name: strings.TrimPrefix(name, "-- ")}

		for line := range strings.Lines(rest) {
			switch match := annotation.FindStringSubmatch(line); {
			case match == nil:
				c.query += line
			case match[1] == "parameter":
				c.parameters = append(c.parameters, []byte(match[3]))
			case match[1] == "fails":
				c.sqlState = match[3]
			case !strings.Contains(page, "\n## "+match[2]+"\n"):
				t.Errorf("%s: the page of differences has no section %q", c.name, match[2])
			default:
				c.differences = append(c.differences, match[3])
			}
		}
		cases = append(cases, c)
	}
	return cases
}
