package groups

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	xunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/korvet-io/korvet/internal/config/units"
)

const maxPlanBytes = 64 << 20

// ReadPlan reads rows of [group,]topic,partition,offset as editors and spreadsheets save them: in UTF-8 or UTF-16,
// separated by commas, semicolons, tabs or pipes, with blank lines and comments. An optional header row may reorder the
// columns and add others. Any other line is an error, so no row is lost silently.
func ReadPlan(name string, in io.Reader) (Plan, error) {
	text, err := readText(in)
	if err != nil {
		return Plan{}, fmt.Errorf("read %s: %w", name, err)
	}
	// The most frequent separator is the likeliest, so its error is the one to report.
	separators := []rune{',', ';', '\t', '|'}
	slices.SortStableFunc(separators, func(a, b rune) int {
		return strings.Count(text, string(b)) - strings.Count(text, string(a))
	})
	for _, separator := range separators {
		rows, failure := parseRows(text, separator)
		if failure == nil && len(rows) > 0 {
			return Plan{Name: name, Rows: rows}, nil
		}
		err = cmp.Or(err, failure)
	}
	if err == nil {
		return Plan{Name: name}, nil
	}
	return Plan{}, fmt.Errorf("%s, %w", name, err)
}

// readText decodes by the byte order mark, if there is one, and converts CR line ends.
func readText(in io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(transform.NewReader(in, xunicode.BOMOverride(transform.Nop)),
		maxPlanBytes+1))
	switch {
	case err != nil:
		return "", err
	case len(data) > maxPlanBytes:
		return "", fmt.Errorf("larger than %d MB", maxPlanBytes>>20)
	case bytes.HasPrefix(data, []byte("PK\x03\x04")):
		return "", errors.New("this is a workbook or an archive: save it as CSV")
	case !bytes.Contains(data, []byte("\n")):
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return string(data), nil
}

func parseRows(text string, separator rune) ([]PlanRow, error) {
	reader := csv.NewReader(strings.NewReader(text))
	reader.Comma = separator
	reader.FieldsPerRecord = -1
	reader.TrimLeadingSpace = separator != '\t'
	var rows []PlanRow
	var columns header
	var width int         // of the header row
	var unexplained error // about the first line that is neither a row nor a title above the header
	for {
		fields, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows, unexplained
		}
		if err != nil {
			return nil, err
		}
		line, _ := reader.FieldPos(0)
		for len(fields) > 0 && units.Trim(fields[len(fields)-1]) == "" {
			fields = fields[:len(fields)-1]
		}
		row, err := parseRow(columns.pick(fields))
		if columns != nil && len(fields) > width {
			err = fmt.Errorf("%d fields, but the header has %d", len(fields), width)
		}
		if err == nil {
			row.Line = line
			rows = append(rows, row)
		} else if h := parseHeader(fields); h != nil {
			if columns == nil && len(rows) == 0 {
				unexplained = nil
			}
			columns, width = h, len(fields)
		} else if unexplained == nil && !isComment(fields) {
			unexplained = fmt.Errorf("line %d: %w", line, err)
		}
	}
}

// isComment also accepts blank lines and Excel's sep= line.
func isComment(fields []string) bool {
	return len(fields) == 0 || strings.HasPrefix(fields[0], "#") || strings.HasPrefix(fields[0], "sep=")
}

// header holds the indexes of the columns [group,] topic, partition and offset.
type header []int

// parseHeader returns nil if fields are not a header row.
func parseHeader(fields []string) header {
	names := make([]string, len(fields))
	for i, field := range fields {
		names[i] = strings.Join(strings.FieldsFunc(strings.ToLower(field),
			func(r rune) bool { return !unicode.IsLetter(r) }), "")
	}
	find := func(synonyms ...string) int {
		for _, name := range synonyms {
			if i := slices.Index(names, name); i >= 0 {
				return i
			}
		}
		return -1
	}
	h := header{find("group", "groupid", "groupname", "consumergroup"), find("topic", "topicname"),
		find("partition", "partitionid"), find("newoffset", "offset")}
	// Without a group column the rows apply to every group, so no column that might be one may be left over.
	if h[0] < 0 && len(fields) == 3 {
		h = h[1:]
	}
	if slices.Contains(h, -1) {
		return nil
	}
	return h
}

// pick puts a row's fields into the standard order.
func (h header) pick(fields []string) []string {
	if h == nil {
		return fields
	}
	picked := make([]string, len(h))
	for i, column := range h {
		if column < len(fields) {
			picked[i] = fields[column]
		}
	}
	return picked
}

func parseRow(fields []string) (row PlanRow, err error) {
	switch len(fields) {
	case 3:
	case 4:
		row.Group = unquoteFormula(fields[0])
		fields = fields[1:]
	default:
		return row, fmt.Errorf("%d fields, want topic,partition,offset or group,topic,partition,offset", len(fields))
	}
	row.Topic = unquoteFormula(units.Trim(fields[0]))
	if row.Topic == "" {
		return row, errors.New("the topic is missing")
	}
	partition, err := parseNumber(fields[1], 32)
	if err != nil || partition < 0 {
		return row, fmt.Errorf("partition %.40q: want a number", fields[1])
	}
	row.Partition = int32(partition)
	row.Offset, err = parseNumber(fields[2], 64)
	if err != nil {
		return row, fmt.Errorf("offset %.40q: want a number", fields[2])
	}
	return row, nil
}

// zeroFraction is what data frames and spreadsheets append to whole numbers. Three zeros could be a thousand.
var zeroFraction = regexp.MustCompile(`[.,]00?$`)

func parseNumber(cell string, bits int) (int64, error) {
	return units.ParseInt(zeroFraction.ReplaceAllString(units.Trim(cell), ""), bits)
}
