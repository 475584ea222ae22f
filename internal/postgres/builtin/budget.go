package builtin

import "github.com/korvet-io/korvet/internal/postgres/sqlstate"

// A short query can stand for much SQL, since some constructs repeat their operands. These bound the sum of the SQL of all
// its parts, in which an operand counts again for each expression around it.
const (
	smallBudget = 1 << 20
	maxBudget   = 64 << 20
)

// ErrTooComplex refuses a query that would take too much memory or stack.
var ErrTooComplex = sqlstate.New(sqlstate.StatementTooComplex, "the query is too complex").
	WithHint("Split it, or pass many values as one parameter, as in id = ANY($1).")

// Spend counts SQL that has been built for the statement.
func (e *Env) Spend(sql string) error {
	before := e.spent
	e.spent += len(sql)
	switch {
	case e.spent > maxBudget:
		return ErrTooComplex
	case before <= smallBudget && e.spent > smallBudget && e.AwaitRoom != nil:
		return e.AwaitRoom()
	}
	return nil
}
