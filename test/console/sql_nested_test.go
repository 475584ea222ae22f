package console

import (
	"encoding/csv"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/go-rod/rod/lib/input"
)

func TestNestedNumbersAreNumbersInChromiumAndCSV(t *testing.T) {
	b, a := openSQLPage(t)
	const query = `SELECT
		{'n': 0::BIGINT, 'text': '0', 'big': 9007199254740993, 'a", b': 12345678901234567890.10, 'none': NULL::BIGINT},
		[[0.50, NULL], [], NULL]::DECIMAL(2,2)[][],
		MAP {'k"': [{'sum': 170141183460469231731687303715884105727, 'at': DATE '2026-01-02', 'f': 1.5::DOUBLE, 'b': true}]},
		(-1::BIGINT, 'x', '\xFF'::BLOB), MAP {1::BIGINT: 2::UBIGINT}, MAP {}::MAP(VARCHAR, BIGINT), NULL::BIGINT[]`
	want := []string{
		`{"n":0,"text":"0","big":9007199254740993,"a\", b":12345678901234567890.10,"none":null}`,
		`[[0.50,null],[],null]`,
		`{"k\"":[{"sum":170141183460469231731687303715884105727,"at":"2026-01-02","f":1.5,"b":true}]}`,
		`[-1,"x",{"base64":"/w=="}]`, `{"1":2}`, `{}`, ``,
	}

	for _, format := range []string{"csv", "spreadsheet"} {
		for _, stream := range []bool{false, true} {
			request, err := json.Marshal(map[string]any{"query": query, "format": format, "stream": stream})
			check(t, err)
			file := strings.TrimPrefix(a.expect("POST /sql "+string(request), 200), "\ufeff")
			rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
			check(t, err)
			if !slices.Equal(rows[1], want) {
				t.Errorf("%s, stream %v:\n got %s\nwant %s", format, stream, rows[1], want)
			}
		}
	}
	a.expect(postQuery(query), 200, `"big":"9007199254740993"`)

	b.show(query)
	b.expectTexts("#grid td", strings.Join(want, " ")+"null")
}

func TestNestedFieldsOfTheStatementsTablesAreCompletedInChromium(t *testing.T) {
	b, a := openSQLPage(t)
	a.expect(`POST /topics {"topic":"orders","table":"auto"}`, 200)
	a.expect(`POST /topics/orders/records {"customer":{"name":"Ada","first name":"A","address":{"city":"Oslo"}},
		"items":[{"sku":"x"}],"amount":1}`, 200)
	a.expect(`POST /topics {"topic":"customer","table":"auto"}`, 200)
	a.expect(`POST /topics/customer/records {"nation":"NO","amnesty":true}`, 200)
	a.expect(postQuery("CREATE VIEW buyers AS SELECT customer AS buyer FROM orders"), 200)
	b.visit("/tables")
	b.visit("/sql")

	const offered = `(want) => {
		const labels = editor.shadowRoot.querySelectorAll(".cm-tooltip:not(.cm-tooltip-autocomplete-disabled) .cm-completionLabel");
		const isAfterADot = editor.shadowRoot.querySelector(".cm-line").textContent.includes(".");
		const names = [...labels].filter((label) => isAfterADot || label.nextElementSibling); // Keywords have no type.
		return names.map((label) => label.textContent).join() === want;
	}`
	for _, c := range []struct{ text, typed, offered, want string }{
		{"SELECT ^ FROM orders", "customer.na", "name,first name", "customer.name FROM"},
		{"SELECT ^ FROM orders AS o", "O.Customer.address.", "city", "address.city FROM"},
		{"SELECT ^ FROM korvet_live.orders", "customer.fi", "first name", `customer."first name" FROM`},
		{`SELECT customer."^" FROM orders`, "fi", `"first name"`, `customer."first name" FROM`},
		{"SELECT ^ FROM orders", "items[1].s", "sku", "items[1].sku"},
		{"FROM (SELECT ^ FROM customer c, orders o)", "c.nat", "nation", "c.nation"},
		{"SELECT ^ FROM buyers", "buyer.address.c", "city", "buyer.address.city"},
		{"FROM customer; SELECT ^ FROM orders -- customer", "amn", "amount", "SELECT amount"},
		{"SELECT ^ FROM customer; FROM orders", "amn", "amnesty", "SELECT amnesty"},
	} {
		before, rest, _ := strings.Cut(c.text, "^")
		b.write(before + rest)
		b.Keyboard.MustType(input.Escape)
		b.Keyboard.MustType(slices.Repeat([]input.Key{input.ArrowLeft}, len(rest))...)
		b.MustInsertText(c.typed)
		b.await(c.offered+" after "+c.typed, offered, c.offered)
		b.Keyboard.MustType(input.Tab)
		b.seeInEditor(".cm-line", c.want)
	}

	// Whatever the text, reading it ends without an error, and finds only names that it has.
	const fuzz = `async () => {
		const { pathBefore, referencesIn } = await import("/static/sql_scope.js");
		const parts = [".", ".", "[", "]", "(", ")", ",", '"', "'", " from ", " as ", "a", "é", " ", "--", "\n"];
		let seed = 1;
		const pick = () => parts[(seed = (seed * 48271) % 2147483647) % parts.length];
		for (let n = 0; n < 20000; n++) {
			const text = Array.from({ length: n % 12 }, pick).join("");
			const names = [...(pathBefore(text)?.names ?? []), ...referencesIn(text).map(({ name }) => name)];
			if (!names.every((name) => text.includes(name.replaceAll('"', '""')))) return text;
		}
		return "";
	}`
	if text := b.MustEval(fuzz).Str(); text != "" {
		t.Errorf("%q is read wrongly", text)
	}
}
