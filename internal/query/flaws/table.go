package flaws

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/backfill"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/lineage"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// table is one version of a table, as a statement has loaded it.
type table struct {
	*catalogrelay.Table
	name    lineage.Table
	fields  []iceberg.NestedField // as queries see them
	columns []typedcolumns.Column
	flaws   []notices.Notice
}

func parseTable(urlPath string, response []byte, script sqltext.Script) (*table, error) {
	loaded, err := catalogrelay.ParseTable(response)
	if err != nil {
		return nil, err
	}
	name, _ := catalogrelay.TableOf(urlPath)
	t := &table{
		Table: loaded, fields: loaded.Schema.Fields(),
		name:    lineage.Table{Schema: strings.ToLower(catalogrelay.NamespaceOf(urlPath)), Name: strings.ToLower(name)},
		columns: typedcolumns.NewSet(loaded.Schema, 0, typedcolumns.Limits{}).Columns(),
	}

	awaiting, err := backfill.Parse(response)
	if err != nil {
		return nil, err
	}
	if awaiting != nil {
		t.fields = awaiting.Fields()
	}

	if list, has := loaded.Properties[notices.Property]; has {
		if err := json.Unmarshal([]byte(list), &t.flaws); err != nil {
			return nil, fmt.Errorf("decode %s: %w", notices.Property, err)
		}
	}
	t.flaws = slices.DeleteFunc(t.flaws, func(n notices.Notice) bool { return n.Refuses == "" })
	t.flaws = append(t.flaws, bytesFlaws(script, name, typedcolumns.FixedNames(loaded.Schema))...)
	return t, nil
}

// columnsOf returns the names of the columns that have a flaw.
func (t *table) columnsOf(flaw notices.Notice) (names []string) {
	if flaw.Column != "" {
		return []string{flaw.Column}
	}

	ofKey, isUnfilled := flaw.UnfilledPart()
	for _, c := range t.columns {
		isOfPart := !isUnfilled || (c.Source == typedcolumns.Key) == ofKey
		isVisible := c.Role == typedcolumns.Primary || c.Role == typedcolumns.Empty
		if isOfPart && isVisible && !c.HoldsLeftovers() {
			names = append(names, c.Name)
		}
	}
	return names
}

func (t *table) hasColumns(names []string) bool {
	has := map[string]bool{}
	for _, f := range t.fields {
		has[f.Name] = true
	}
	return !slices.ContainsFunc(names, func(name string) bool { return !has[name] })
}

// isMetBy reports whether a flaw would make a query's answer wrong.
func (t *table) isMetBy(q *lineage.Query, flaw notices.Notice) bool {
	switch flaw.Refuses {
	case notices.RefusesOrdering:
		return t.hasUse(q, flaw, lineage.Ordered)
	case bytesAsText:
		return t.hasUse(q, flaw, lineage.AsText)
	case notices.RefusesAll:
		if q.Aggregates && q.Reads[t.name] {
			return true
		}
	}
	return t.hasUse(q, flaw, lineage.Computed) || t.hasUse(q, flaw, lineage.Tested)
}

func (t *table) isListedBy(q *lineage.Query, flaw notices.Notice) bool {
	lacksValues := flaw.Refuses == notices.RefusesComputing || flaw.Refuses == notices.RefusesAll
	return lacksValues && t.hasUse(q, flaw, lineage.Listed)
}

// hasUse reports whether a query uses a flaw's field in a way, or a field in it or around it. A test of a struct or a list
// does not depend on the fields in it.
func (t *table) hasUse(q *lineage.Query, flaw notices.Notice, way lineage.Way) bool {
	isWithin := func(inner, outer string) bool { return inner == outer || strings.HasPrefix(inner, outer+".") }
	for _, column := range t.columnsOf(flaw) {
		flawed := strings.ToLower(column + flaw.Path)
		for use := range q.Uses {
			if use.Table != t.name || use.Way != way {
				continue
			}
			if isWithin(use.Path, flawed) || (way != lineage.Tested && isWithin(flawed, use.Path)) {
				return true
			}
		}
	}
	return false
}

// explain returns a line for a flaw, and one for each cure.
func (t *table) explain(flaw notices.Notice) []string {
	problem := fmt.Sprintf("in the table of %s, %s", t.Topic, flaw.Message)
	switch {
	case flaw.Example == "":
	case flaw.Refuses == notices.RefusesOrdering:
		problem += " (among them is " + flaw.Example + ")"
	default:
		problem += " (one is " + flaw.Example + ")"
	}

	lines := []string{problem + ": " + flaw.Fix}
	for _, choice := range flaw.Choices {
		lines = append(lines, choice.String())
	}
	return lines
}

func (t *table) refusal(flaw notices.Notice) *Refusal {
	lines := t.explain(flaw)
	lines[0] = "the query " + guardReason + ", because " + lines[0]
	return &Refusal{lines}
}
