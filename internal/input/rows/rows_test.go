package rows

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

const testLimit = 100_000

type readFunc = func(io.Reader, Sink) error

// result has a file's rows, each after its line, and its warnings and error.
type result struct{ rows, messages string }

func readAll(t *testing.T, read readFunc, in io.Reader) result {
	var rows, messages []string
	err := read(in, Sink{
		Row: func(line int, object []byte) error {
			if !utf8.Valid(object) || !jsonscan.Members(object, func(_, _ []byte) {}) {
				t.Errorf("line %d is no JSON object: %q", line, object)
			}
			rows = append(rows, fmt.Sprintf("%d%s", line, object))
			return nil
		},
		CheckSize: func(bytes int) error {
			if bytes > testLimit {
				return errors.New("too long")
			}
			return nil
		},
		Warn: func(_, text string) { messages = append(messages, "warning: "+text) },
	})
	if err != nil {
		messages = append(messages, "error: "+err.Error())
	}
	return result{strings.Join(rows, " "), strings.Join(messages, "\n")}
}

// expect checks the rows and a part of the messages. There must be none if message is empty.
func expect(t *testing.T, read readFunc, input, rows, message string) {
	t.Helper()
	got := readAll(t, read, strings.NewReader(input))
	if got.rows != rows || !strings.Contains(got.messages, message) || (message == "") != (got.messages == "") {
		t.Errorf("%q:\n got %s %s\nwant %s %s", input, got.rows, got.messages, rows, message)
	}
}

func TestDocuments(t *testing.T) {
	for _, c := range [][3]string{
		{"[\r\n {\r\n  \"a\": \"} \\\" \\\\\"\r\n },\r\n {\"b\": [ {} ]}\r\n]", `2{"a":"} \" \\"} 5{"b":[{}]}`},
		{"\ufeff{\r\"id\": 12345678901234567890123\r}\r \r{\"v\":1.10}{}", `1{"id":12345678901234567890123} 5{"v":1.10} 5{}`},
		{"[]\n[{}]\n[{\"a\": NaN}]", `2{} 3{"a":NaN}`},
		{"\xff\xfe[\x00{\x00}\x00]\x00", `1{}`},
		{`{"data": [{}]}`, `1{"data":[{}]}`, `jq '.["data"]'`},
		{"[{},\n{}", `1{} 2{}`, "error: line 2: the input ends before the array's"},
		{"[{},\n{\"a\":\n1", `1{}`, "error: line 2: the input ends before the object's"},
		{"[{},\n{\n\"a\": 1 2}]", `1{}`, "on line 3"},
		{"{}\n{\"a\":1\n{}\n{}", `1{}`, "error: line 2: the object is not valid JSON"},
		{"{\"a\":\"b}\n{}", ``, "on line 1"},
		{"[{}\n{}]", `1{}`, "error: line 2: expected ','"},
		{"[{},\n7]", `1{}`, "error: line 2: expected a JSON object"},
		{"{\"a\":\"\xe9\"}", ``, "not UTF-8"},
	} {
		expect(t, ReadDocuments, c[0], c[1], c[2])
	}
}

type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, strings.Repeat(string(e), 100)), nil }

func TestARowThatNeverEndsIsRefused(t *testing.T) {
	got := readAll(t, CSV{}.Read, io.MultiReader(strings.NewReader("a,b\n1,2\n3,\"4\n"), endless("5,6\n")))
	if got.rows != `2{"a":1,"b":2}` || !strings.HasPrefix(got.messages, "error: line 3: a quote is still open") {
		t.Errorf("CSV: %+v", got)
	}

	got = readAll(t, ReadDocuments, io.MultiReader(strings.NewReader("{}\n{\"a\":["), endless("1,\n")))
	if got.rows != `1{}` || !strings.HasPrefix(got.messages, "error: line 2: too long") {
		t.Errorf("JSON: %+v", got)
	}
}

func TestAFailedReadSendsNoPartOfARow(t *testing.T) {
	got := readAll(t, CSV{}.Read, io.MultiReader(strings.NewReader("a\n1\n23"), iotest.ErrReader(errors.New("gone"))))
	if got != (result{`2{"a":1}`, "error: line 3: gone"}) {
		t.Errorf("%+v", got)
	}
}

// Every row is a JSON object, and the rows do not depend on how the input is split into reads.
func FuzzRead(f *testing.F) {
	f.Add("sep=;\r\na;b;;a\r\n1.234,5;\"x\r\n\"\"\";1e-5;5\"\r\n", true)
	f.Add("[{\"a\": [1, \"\\\"\"]},\r\n{}]", false)
	f.Fuzz(func(t *testing.T, input string, isCSV bool) {
		read := ReadDocuments
		if isCSV {
			read = CSV{}.Read
		}
		input = input[:min(len(input), 1000)]
		whole := readAll(t, read, strings.NewReader(input))
		if split := readAll(t, read, iotest.OneByteReader(strings.NewReader(input))); split != whole {
			t.Errorf("%+v, but byte by byte %+v", whole, split)
		}
	})
}
