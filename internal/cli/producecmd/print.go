package producecmd

import (
	"fmt"
	"io"
	"regexp"
	"text/tabwriter"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// unquotedName matches the names whose characters need no quotes in SQL.
var unquotedName = regexp.MustCompile(`^[\pL_][\pL\pN\pM_]*$`)

func printColumns(out io.Writer, columns []tablecheck.Column) {
	if len(columns) == 0 {
		return
	}

	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "FIELD\tSQL NAME\tTYPE")
	for _, c := range columns {
		if c.Name == "" {
			c.Name, c.Type = "-", "no column"
		} else if !unquotedName.MatchString(c.Name) {
			c.Name = sqltext.Identifier(c.Name)
		}
		fmt.Fprintf(w, "%.60s\t%s\t%s\n", escape.Line(c.Field), escape.Line(c.Name), escape.Line(c.Type))
	}
	_ = w.Flush() // cli.Run reports a failure of standard output.
}
