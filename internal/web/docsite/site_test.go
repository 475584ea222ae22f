package docsite

import (
	"encoding/json"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/korvet-io/korvet/internal/manual"
)

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func sample(pages map[string]string) (*manual.Manual, error) {
	files := fstest.MapFS{"README.md": {Data: []byte("# Manual")}}
	for name, text := range pages {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return manual.Load(files)
}

func TestEveryLinkAnchorAndImageResolves(t *testing.T) {
	reference := regexp.MustCompile(` (?:href|src)="([^"]*)"`)
	id := regexp.MustCompile(` id="([^"]*)"`)
	m := must(manual.Builtin())(t)

	for _, o := range []options{{static: true}, {static: false}} {
		s := must(newSite(m, o))(t)
		exists := map[string]bool{}
		for address, read := range s.files {
			exists[address+"#"] = true
			for _, found := range id.FindAllSubmatch(must(read())(t), -1) {
				anchor := address + "#" + string(found[1])
				if exists[anchor] {
					t.Errorf("two elements are %s", anchor)
				}
				exists[anchor] = true
			}
		}

		// The site is below a path, so that a link that is absolute or climbs too far is found.
		check := func(from, link string) {
			target := must((&url.URL{Path: "/some/path/" + from}).Parse(link))(t)
			if !target.IsAbs() && !exists[strings.TrimPrefix(target.Path, "/some/path/")+"#"+target.Fragment] {
				t.Errorf("%q links to %s, which does not exist", from, link)
			}
		}
		for _, page := range m.Pages {
			for _, found := range reference.FindAllSubmatch(must(s.files[s.address(page)]())(t), -1) {
				check(s.address(page), html.UnescapeString(string(found[1])))
			}
		}
		for _, passage := range indexOf(t, s) {
			check("", passage.URL)
		}
	}
}

func indexOf(t *testing.T, s *site) []indexedPassage {
	t.Helper()
	var index searchData
	_, list, _ := strings.Cut(string(must(s.searchIndex())(t)), "detail: ")
	if err := json.NewDecoder(strings.NewReader(list)).Decode(&index); err != nil || len(index.Passages) == 0 {
		t.Fatalf("the index has %d passages: %v", len(index.Passages), err)
	}
	return index.Passages
}

func TestMarkdownBecomesSafeHTML(t *testing.T) {
	const file = `<code class="file" title="A file in korvet's release or source">`
	for markdown, want := range map[string]string{
		"<!-- Generated. -->\n\na <!-- b --> c": "<p>a  c</p>",
		`<a id="old"></a>`:                      `<p><a id="old"></a></p>`,
		`<a id="a" onclick="b">c</a>`:           "<p>&lt;a id=&quot;a&quot; onclick=&quot;b&quot;&gt;c&lt;/a&gt;</p>",
		"<script>\na\n</script>":                "<pre><code>&lt;script&gt;\na\n&lt;/script&gt;</code></pre>",
		"[a](javascript:b)":                     `<p><a href="">a</a></p>`,
		"[a](../README.md#b)":                   `<p><a href="../index.html#b">a</a></p>`,
		"[The changes](../../CHANGELOG.md#080)": "<p>The changes (" + file + "CHANGELOG.md</code>)</p>",
		"[`b.go`](../../internal/a/b.go)":       "<p>" + file + "internal/a/b.go</code></p>",
		"| a |\n|--:|\n| `--bb N` |": "<table>\n<thead>\n<tr>\n<th align=\"right\">a</th>\n</tr>\n</thead>\n<tbody>\n" +
			"<tr id=\"bb\">\n<td align=\"right\"><code>--bb N</code></td>\n</tr>\n</tbody>\n</table>",
	} {
		m := must(sample(map[string]string{"guides/a.md": markdown}))(t)
		s := must(newSite(m, options{static: true}))(t)
		got := must(s.at("guides/a.html", m.Find("a")).renderMarkdown())(t)
		if strings.TrimSpace(string(got)) != want {
			t.Errorf("%q gives %q", markdown, got)
		}
	}
}

func TestTheSidebarShowsAFoldersPagesOnlyWithinIt(t *testing.T) {
	m := must(sample(map[string]string{
		"README.md": "# Manual\n## Part\n- [First](first.md)\n- [Alerts](runbooks/README.md)",
		"first.md":  "# One", "runbooks/README.md": "# Two", "runbooks/Down.md": "# Three", "runbooks/Slow.md": "# Four",
	}))(t)
	s := must(newSite(m, options{}))(t)

	if page := string(must(s.files["first"]())(t)); strings.Contains(page, "Slow") {
		t.Errorf("a page outside the folder lists it:\n%s", page)
	}

	page := string(must(s.files["runbooks/Down"]())(t))
	for _, want := range []string{
		`<a href="../runbooks/Down" aria-current="page">Three</a>`, `<a href="../runbooks/Slow">Four</a>`,
		`rel="prev" href="../runbooks/"`, `rel="next" href="../runbooks/Slow"`,
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%s is missing in:\n%s", want, page)
		}
	}
}
