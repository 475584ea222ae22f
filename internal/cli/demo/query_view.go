package demo

import (
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
)

const (
	// queryHeight is the number of rows that the query takes in 80 columns, where its link needs two.
	queryHeight = 1 + shownRows + 2
	noteWidth   = 72
	barWidth    = 24
)

// QueryLink returns the address of the demo's query in a broker's console.
func QueryLink(broker string) string {
	return "http://" + broker + "/sql#q=" + url.QueryEscape(shownQuery) + "&chart=bar&refresh=2"
}

// lines renders the query, its result and its link. Their number is constant, so that the rest of the view stays put.
func (r queryResult) lines() []string {
	body := r.bars()
	switch {
	case len(body) == 0:
		body = wrap(r.note, noteWidth)
	case r.note != "":
		body = append(body[:min(len(body), shownRows-1)], "not current: "+r.note)
	default:
		body[0] += fmt.Sprintf("  in %d ms", r.took.Milliseconds())
	}

	padded := make([]string, shownRows)
	copy(padded, body)
	out := []string{"  sql  " + shownQuery}
	for _, line := range padded {
		out = append(out, "       "+line)
	}
	return append(out, "  "+QueryLink(r.broker)+" ") // Erasing the rest of a full row takes its last character.
}

func (r queryResult) bars() (out []string) {
	largest := int64(1)
	for _, row := range r.rows {
		count, _ := strconv.ParseInt(row[1], 10, 64) // It is a count.
		largest = max(largest, count)                // The first row has it.
		bar := strings.Repeat("■", int(max(count*barWidth/largest, 1)))
		out = append(out, fmt.Sprintf("%-14s %13s  %s", cut(row[0], 14), grouped(count), bar))
	}
	return out
}

// wrap breaks text between words.
func wrap(text string, width int) (lines []string) {
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		if last >= 0 && len(lines[last])+len(word) < width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// queryPrinter prints a plain line whenever the result changes.
type queryPrinter struct{ printed, rollup string }

func (p *queryPrinter) print(out io.Writer, r queryResult) {
	words := strings.Fields(r.note)
	if r.note == "" {
		for _, row := range r.rows {
			words = append(words, strings.Join(strings.Fields(row[0]), "_")+"="+row[1])
		}
	}

	if line := strings.Join(words, " "); line != p.printed {
		fmt.Fprintln(out, "sql:", line)
		p.printed = line
	}
	if rollup := r.rollupText(); rollup != "" && rollup != p.rollup {
		fmt.Fprintln(out, "rollup:", rollup)
		p.rollup = rollup
	}
}
