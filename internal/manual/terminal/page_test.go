package terminal

import (
	"testing"
	"testing/fstest"

	"github.com/korvet-io/korvet/internal/manual"
)

func TestMarkdownBecomesTextOfAWidth(t *testing.T) {
	m, err := manual.Load(fstest.MapFS{"README.md": {}, "guides/a.md": {}})
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct{ markdown, want string }{
		"a heading": {"<!-- generated -->\n## A **title**", "A title\n-------\n"},
		"a paragraph": {
			"One two \\* three &amp; `four\\*`\nfive six seven eight nine.",
			"One two * three & `four\\*` five six\nseven eight nine.\n",
		},
		"links": {
			"Begin by reading [this](guides/a.md#b), [that](../CHANGELOG.md) and [more](https://example.com).",
			"Begin by reading this\n(korvet docs guides/a#b), that\n(CHANGELOG.md) and more\n(https://example.com).\n",
		},
		"lists": {
			"9. One two three four five six seven eight\n   - inner\n10. Next",
			"9. One two three four five six seven\n   eight\n   - inner\n10. Next\n",
		},
		"code": {
			"```sh\nkorvet topics create orders --partitions 3 --table auto\n```",
			"    korvet topics create orders --partitions 3 --table auto\n",
		},
		"a narrow table": {"| Name | Size |\n|---|---|\n| größer | 1 |", "Name    Size\n------  ----\ngrößer  1\n"},
		"a wide table": {
			"| Name | Default | Meaning |\n|---|---|---|\n| `a` | | One two three four five six seven |\n| b | 2 | Short |",
			"`a`\n    Meaning: One two three four five six\n    seven\n\nb\n    Default: 2\n    Meaning: Short\n",
		},
	} {
		if got := Page(m, m.Home, []byte(c.markdown), 40); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
}
