package setup

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const settingPrefix = "korvet."

// Setting is a setting's whole name and its value.
type Setting struct{ Name, Value string }

// document is a settings file: paragraphs of settings, each below a comment.
type document struct {
	heading    string
	paragraphs []paragraph
	topics     string // the YAML of korvet.topics
}

type paragraph struct {
	comment  string
	settings []Setting
}

// add appends a paragraph. Its settings are given as names without the prefix, each followed by its value.
func (d *document) add(comment string, namesAndValues ...string) {
	p := paragraph{comment: comment}
	for pair := range slices.Chunk(namesAndValues, 2) {
		p.settings = append(p.settings, Setting{settingPrefix + pair[0], pair[1]})
	}
	d.paragraphs = append(d.paragraphs, p)
}

// override replaces the values of the settings that the document has, and appends the others as a paragraph.
func (d *document) override(comment string, settings []Setting) {
	d.paragraphs = append(d.paragraphs, paragraph{comment: comment})
	added := &d.paragraphs[len(d.paragraphs)-1]
	for _, s := range settings {
		if existing := d.find(s.Name); existing != nil {
			existing.Value = s.Value
			continue
		}
		added.settings = append(added.settings, s)
	}
}

func (d *document) find(name string) *Setting {
	for _, p := range d.paragraphs {
		for i := range p.settings {
			if p.settings[i].Name == name {
				return &p.settings[i]
			}
		}
	}
	return nil
}

func (d *document) encode() []byte {
	var text bytes.Buffer
	writeComment(&text, "", d.heading)
	text.WriteString("korvet:\n")

	for _, p := range d.paragraphs {
		if len(p.settings) == 0 {
			continue
		}
		writeComment(&text, "  ", p.comment)
		for _, s := range p.settings {
			text.WriteString(line(s))
		}
		text.WriteString("\n")
	}

	text.WriteString(d.topics)
	return text.Bytes()
}

func writeComment(text *bytes.Buffer, indent, comment string) {
	for line := range strings.SplitSeq(comment, "\n") {
		fmt.Fprintf(text, "%s# %s\n", indent, line)
	}
}

func line(s Setting) string {
	return fmt.Sprintf("  %s: %s\n", scalar(strings.TrimPrefix(s.Name, settingPrefix)), scalar(s.Value))
}

// plainScalar matches text that YAML reads as it stands.
var plainScalar = regexp.MustCompile(`^(-?\w|/)([\w./:,@=+\[\]-]*[\w./\]])?$`)

func scalar(text string) string {
	if plainScalar.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return strconv.Quote(text) // YAML has all of Go's escapes
}
