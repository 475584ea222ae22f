package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/korvet-io/korvet/internal/config/redact"
)

// parseFile reads a YAML file with nested or dotted names, and lists. It refuses anchors and duplicate names.
func parseFile(path string, data []byte) ([]entry, Problems) {
	r := fileReader{path: path, seen: map[string]bool{}}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var document yaml.Node
	switch err := decoder.Decode(&document); {
	case errors.Is(err, io.EOF): // nothing but comments
		return nil, nil
	case err != nil:
		return nil, Problems{{Name: path, Message: err.Error() + syntaxHint(data)}}
	}
	switch root := document.Content[0]; {
	case root.Kind == yaml.MappingNode:
		r.walk("", root)
	case root.Tag != "!!null": // not quoted in the message: a properties file is one scalar, passwords included
		return nil, Problems{{Name: path, Message: "must be YAML with lines like name: value, not name=value"}}
	}
	if err := decoder.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		r.problems = append(r.problems, Problem{Name: path, Message: "must contain exactly one YAML document"})
	}
	return r.entries, r.problems
}

// syntaxHint names the common causes of a YAML error that are invisible in an editor or come from pasting.
func syntaxHint(data []byte) string {
	for i, line := range strings.Split(string(data), "\n") {
		line = strings.TrimLeft(line, " ")
		switch {
		case strings.HasPrefix(line, "\t"):
			return fmt.Sprintf(" (line %d is indented with a tab: use spaces)", i+1)
		case strings.Contains(line, "\u00a0"):
			return fmt.Sprintf(" (line %d has a non-breaking space: use a plain one)", i+1)
		case strings.HasPrefix(line, "```"):
			return fmt.Sprintf(" (line %d is a Markdown fence: remove it)", i+1)
		}
	}
	return ""
}

type fileReader struct {
	path     string
	seen     map[string]bool
	entries  []entry
	problems Problems
}

func (r *fileReader) walk(name string, n *yaml.Node) {
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			r.walk(strings.TrimPrefix(name+"."+n.Content[i].Value, "."), n.Content[i+1])
		}
	case yaml.SequenceNode:
		if name != topicsName && isScalarList(n) {
			r.add(name, n, joinList(n))
			return
		}
		for i, item := range n.Content {
			r.walk(fmt.Sprintf("%s[%d]", name, i), item)
		}
	case yaml.ScalarNode:
		if n.Tag == "!!null" {
			r.problem(name, n, "has no value")
			return
		}
		r.add(name, n, n.Value)
	default:
		r.problem(name, n, "anchors and aliases are not supported")
	}
}

func (r *fileReader) add(name string, n *yaml.Node, text string) {
	current := ownName(name)
	if r.seen[current] {
		r.problem(name, n, "is set twice")
		return
	}
	r.seen[current] = true
	r.entries = append(r.entries, entry{name: current, shown: name, text: text, origin: r.origin(n), source: r.path})
}

func (r *fileReader) problem(name string, n *yaml.Node, message string) {
	value := n.Value
	if redact.IsSecretName(name) {
		value = mask
	}
	r.problems = append(r.problems,
		Problem{Name: name, Value: redact.URI(value), Origin: r.origin(n), Message: message})
}

func (r *fileReader) origin(n *yaml.Node) string { return fmt.Sprintf("%s:%d", r.path, n.Line) }

// isScalarList reports whether a list holds only scalars, so that it is equivalent to comma-separated text.
func isScalarList(n *yaml.Node) bool {
	for _, item := range n.Content {
		if item.Kind != yaml.ScalarNode || item.Tag == "!!null" {
			return false
		}
	}
	return true
}

func joinList(n *yaml.Node) string {
	words := make([]string, len(n.Content))
	for i, item := range n.Content {
		words[i] = item.Value
	}
	return strings.Join(words, ",")
}
