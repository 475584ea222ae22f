package duckdb

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
)

// keptErrorBytes is how much of the end of DuckDB's standard error is searched for known errors.
const keptErrorBytes = 64 << 10

var (
	refusedCreate = regexp.MustCompile(`Error: Create View|do not support creating functions|tables belong to topics|` +
		`does not support views`)
	refusedWrite = regexp.MustCompile(`is set to 'read-only' for table "?([a-z0-9_]+)`)
	strayInName  = regexp.MustCompile(`syntax error at or near "(-"|\.?\d|\.")`)
	plainName    = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// errorTail keeps the end of what is written to it.
type errorTail struct{ text []byte }

func (t *errorTail) Write(p []byte) (int, error) {
	t.text = append(t.text, p...)
	t.text = t.text[max(len(t.text)-keptErrorBytes, 0):]
	return len(p), nil
}

// adviseOnQuotes gives the spelling of names that have failed for lack of quotes.
func (s *Session) adviseOnQuotes(printed []byte, sent *transcript) {
	script, _ := sent.script()
	if bytes.Contains(printed, []byte("Parser Error")) {
		for _, name := range script.KeywordsAsNames() {
			s.Warn(fmt.Sprintf("%s is a keyword in SQL: as a name, write %s, with the double quotes", name, identifier(name)))
		}
	}

	for _, name := range script.UnquotedTopics() {
		namespace, topic := s.cutNamespace(name)
		first, _, _ := strings.Cut(name, ".")
		takenForSchema := bytes.Contains(printed, []byte(identifier(first)+" does not exist"))
		if !plainName.MatchString(topic) && (takenForSchema || strayInName.Match(printed)) {
			s.Warn(fmt.Sprintf("for the topic %s, write %s, with the double quotes", topic, namespace+identifier(topic)))
		}
	}
}

// cutNamespace splits a table's name after one of the catalog's namespaces and its dot, if it has one.
func (s *Session) cutNamespace(name string) (namespace, table string) {
	copied := regexp.QuoteMeta(strings.TrimSuffix(s.Namespace, liveSuffix))
	namespace = regexp.MustCompile(`^(?i)(\w+\.)?` + copied + `(` + liveSuffix + `)?\.`).FindString(name)
	return namespace, name[len(namespace):]
}

// adviseOnStatements explains the errors that a query written for an ordinary database gets in the live namespace.
func (s *Session) adviseOnStatements(printed []byte) {
	if refusedCreate.Match(printed) {
		s.Warn("the catalog holds only the tables of topics: for your own, write CREATE TEMP VIEW, CREATE TEMP TABLE " +
			"or CREATE TEMP MACRO")
	}

	table := refusedWrite.FindSubmatch(printed)
	copied, isLive := strings.CutSuffix(s.Namespace, liveSuffix)
	if table == nil || !isLive {
		return
	}
	if !plainName.MatchString(copied) {
		copied = identifier(copied)
	}
	s.Warn(fmt.Sprintf("live tables are read-only: on a machine that can write the table's files, delete copied rows "+
		"from %s.%s, or use 'korvet tables erase'", copied, table[1]))
}
