// Package flaws makes korvet's own SQL give the right answer, or fail with the cure. A flaw is a notice about a table that
// refuses some queries, as when "free" among prices has left a cell null, so that a sum would be short.
//
// DuckDB loads each table through a relay, which asks a [Check] what to serve:
//
//   - A table without flaws is served as it is. So most queries cost nothing.
//   - For any other, DuckDB binds the statement to empty stand-ins of its tables, and package lineage reads from that plan
//     which fields it computes with. If one has a flaw, the table is refused. Listing rows is never refused.
//   - If there is no plan, the table is served with guarded columns, any use of which fails.
//
// See docs/adr/right-or-an-error.md.
package flaws

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/query/lineage"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Check decides for one statement. It is safe for concurrent use.
type Check struct {
	script sqltext.Script

	mu       sync.Mutex
	tables   map[lineage.Table]*table // as they were last loaded
	planned  map[lineage.Table]*table // as the plan has them; nil until SetPlan
	query    *lineage.Query           // nil if there is no plan
	warnings []string
	guarded  []string // explains the flaws of the guarded columns
}

// NewCheck returns a check of a statement. If that is not known, it takes the script that has it, which may be empty.
func NewCheck(statement sqltext.Script) *Check {
	return &Check{script: statement, tables: map[lineage.Table]*table{}}
}

// Refusal is the error of a statement that would give a wrong answer. It has one line for the cause, and one for each cure.
type Refusal struct{ Lines []string }

func (r *Refusal) Error() string { return strings.Join(r.Lines, "\n") }

// Reload loads a table again, with the keys of some notices for endpoint.Examine.
type Reload func(examine []string) (response []byte, _ error)

// Add takes the catalog's response to the loading of a table. urlPath is that of DuckDB's request.
func (c *Check) Add(urlPath string, response []byte) error {
	t, err := parseTable(urlPath, response, c.script)
	if err != nil {
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.tables[t.name] = t
	return nil
}

// NeedsPlan reports whether a table that was added has a flaw which Judge cannot decide on. The statement must not run then.
func (c *Check) NeedsPlan() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tables {
		if c.lacksPlan(t) {
			return true
		}
	}
	return false
}

func (c *Check) lacksPlan(t *table) bool {
	switch {
	case len(t.flaws) == 0:
		return false
	case c.planned == nil:
		return true
	case c.query == nil: // The guards need none.
		return false
	}

	isNew := func(flaw notices.Notice) bool { return !c.planned[t.name].hasColumns(t.columnsOf(flaw)) }
	return c.planned[t.name] == nil || slices.ContainsFunc(t.flaws, isNew)
}

// SetPlan takes the value of lineage.PlanExpression, bound to the StandIns. Any other text means that there is no plan.
func (c *Check) SetPlan(serialized []byte) {
	query, _ := lineage.Analyse(serialized) // If the statement is wrong, DuckDB will say so itself.

	c.mu.Lock()
	defer c.mu.Unlock()
	c.query = query
	c.planned, c.tables = c.tables, map[lineage.Table]*table{}
}

// Judge adds a loaded table, and returns the response that DuckDB gets. The error may be a *Refusal.
func (c *Check) Judge(urlPath string, response []byte, reload Reload) ([]byte, error) {
	t, refusing, err := c.refusing(urlPath, response)
	if err != nil || t == nil {
		return response, err
	}

	if keys := examinable(refusing); len(keys) > 0 { // The misfits may all be in deleted rows.
		response, err = reload(keys)
		if err != nil {
			return nil, err
		}
		t, refusing, err = c.refusing(urlPath, response)
		if err != nil || t == nil {
			return response, err
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.query == nil {
		return c.guard(t, refusing)
	}
	if len(refusing) > 0 {
		return nil, t.refusal(refusing[0])
	}
	c.warnOfListed(t)
	return response, nil
}

// refusing adds a table, and returns the flaws that the statement would meet. The table is nil if it needs a plan first.
func (c *Check) refusing(urlPath string, response []byte) (*table, []notices.Notice, error) {
	t, err := parseTable(urlPath, response, c.script)
	if err != nil {
		return nil, nil, err
	}
	if refusal := t.misnaming(c.script); refusal != nil {
		return nil, nil, refusal
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.tables[t.name] = t
	if len(t.flaws) == 0 || c.lacksPlan(t) {
		return nil, nil, nil
	}

	refusing := slices.Clone(t.flaws)
	if c.query != nil {
		refusing = slices.DeleteFunc(refusing, func(flaw notices.Notice) bool { return !t.isMetBy(c.query, flaw) })
	}
	return t, refusing, nil
}

// examinable returns the keys of the first flaws that come from the catalog.
func examinable(flaws []notices.Notice) (keys []string) {
	const most = 32
	for _, flaw := range flaws {
		if flaw.Refuses != bytesAsText && len(keys) < most {
			keys = append(keys, flaw.Key())
		}
	}
	return keys
}

// guardReason is in each error that a guard causes.
const guardReason = "would give a wrong answer"

// guard serves a table for a statement that has no plan. Keys and values get no guard, since most uses of them are right.
func (c *Check) guard(t *table, flaws []notices.Notice) ([]byte, error) {
	var columns []string
	for _, flaw := range flaws {
		switch flaw.Refuses {
		case notices.RefusesAll: // No guard can refuse count(*).
			return nil, t.refusal(flaw)
		case bytesAsText:
		default:
			columns = append(columns, t.columnsOf(flaw)...)
		}

	}

	// The flaws of the columns that the statement names are the likeliest causes of its failure.
	suspects := slices.DeleteFunc(slices.Clone(flaws), func(flaw notices.Notice) bool { return !c.names(t, flaw) })
	if isUnknown := len(c.script.Statements()) == 0; len(suspects) == 0 && (isUnknown || c.script.ReadsAllColumns()) {
		suspects = flaws
	}
	for _, flaw := range suspects[:min(len(suspects), maxShown)] {
		c.guarded = append(c.guarded, t.explain(flaw)...)
	}
	return t.Guarded(t.Schema.Fields(), columns, guardReason)
}

// names guesses from the statement's text whether it names the field of a flaw.
func (c *Check) names(t *table, flaw notices.Notice) bool {
	steps := slices.DeleteFunc(strings.Split(flaw.Path, "."), func(step string) bool {
		return step == "" || step == "element" || step == "value"
	})
	isUnnamed := func(step string) bool { return !c.script.Mentions(step) }
	return slices.ContainsFunc(t.columnsOf(flaw), c.script.NamesColumn) && !slices.ContainsFunc(steps, isUnnamed)
}

// maxShown bounds the flaws that one statement is told about. A table of webhooks can have hundreds.
const maxShown = 3

func (c *Check) warnOfListed(t *table) {
	for _, flaw := range t.flaws {
		warning := fmt.Sprintf("in the table of %s, %s: %s", t.Topic, flaw.Message, flaw.Cure())
		if len(c.warnings) < maxShown && t.isListedBy(c.query, flaw) && !slices.Contains(c.warnings, warning) {
			c.warnings = append(c.warnings, warning)
		}
	}
}

// Warnings returns those for a statement that lists cells which are null instead of the values that were sent.
func (c *Check) Warnings() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.warnings)
}

// Guards explains the guarded columns that the statement seems to read.
func (c *Check) Guards() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.guarded)
}

// IsGuardError reports whether an error of DuckDB comes from a guarded column.
func IsGuardError(message string) bool { return strings.Contains(message, guardReason) }

// Advice explains the flaws of the columns that a failed statement names, since they often have its cure: sum(price) has no
// meaning for text.
func (c *Check) Advice() (lines []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tables {
		for _, flaw := range t.flaws {
			if flaw.Column != "" && c.names(t, flaw) {
				lines = append(lines, t.explain(flaw)...)
			}
		}
	}
	return lines
}
