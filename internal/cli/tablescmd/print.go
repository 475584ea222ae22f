package tablescmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/kafka/historywire"
)

// printer prints the results of korvet tables as text or JSON.
type printer struct {
	out  io.Writer
	json bool
}

func (p printer) list(list []*inspect.Table) error {
	if p.json {
		if list == nil {
			list = []*inspect.Table{}
		}
		return output.JSON(p.out, list)
	}
	w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "TABLE\tTOPIC\tSTATE\tPARTITIONS\tFILES\tLIVE ROWS\tCOPIED ROWS\tSIZE\tSNAPSHOTS\tNOT COPIED\tLOCATION")
	for _, t := range list {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%s\t%d\t%s\t%d\t%s\t%s\n", output.OrDash(t.Name), output.OrDash(t.Topic), t.State,
			len(t.Partitions), t.Files, liveRows(t), t.Rows, storedSize(t), t.Snapshots, lagOf(t), output.OrDash(t.Location))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return p.problems(list)
}

func liveRows(t *inspect.Table) string {
	switch {
	case t.LiveRows == nil:
		return "-"
	case t.LiveRows.AtMost:
		return fmt.Sprint("<=", t.LiveRows.Rows)
	}
	return fmt.Sprint(t.LiveRows.Rows)
}

func storedSize(t *inspect.Table) string {
	if t.StoredBytes == nil {
		return "-"
	}
	return output.Size(*t.StoredBytes)
}

// problems prints the tables' problems, below the main output.
func (p printer) problems(list []*inspect.Table) error {
	var err error
	for _, t := range list {
		if t.Problem != "" {
			_, err = fmt.Fprintf(p.out, "%s: %s\n", t.Name, t.Problem)
		}
		for _, part := range t.Partitions {
			if part.Log != nil && part.Log.Problem != "" {
				_, err = fmt.Fprintf(p.out, "%s, partition %d: %s\n", t.Name, part.Partition, part.Log.Problem)
			}
		}
	}
	return err
}

// lagOf summarizes the part of a topic's log that is not in its table yet.
func lagOf(t *inspect.Table) string {
	var records, bytes, ms int64
	known := false
	for _, p := range t.Partitions {
		if p.Log == nil {
			continue
		}
		known = true
		records += p.Log.Lag
		bytes += p.Log.LagBytes
		ms = max(ms, p.Log.LagMs)
	}
	if !known {
		return "-"
	}
	return lagText(records, bytes, ms)
}

func lagText(records, bytes, ms int64) string {
	if records == 0 {
		return "0"
	}
	return fmt.Sprintf("%d, %s, %s old", records, output.Size(bytes),
		(time.Duration(ms) * time.Millisecond).Round(time.Second))
}

func (p printer) describe(all []inspect.Description) error {
	if p.json {
		return output.JSON(p.out, all)
	}
	for i, d := range all {
		if i > 0 {
			fmt.Fprintln(p.out)
		}
		if err := p.one(&d); err != nil {
			return err
		}
	}
	return nil
}

// printReconciled lists the reconciler's progress at the partitions that have used the shared layout.
func printReconciled(w io.Writer, d *inspect.Description) {
	header := "\nPARTITION\tLAST RECONCILED OFFSET\tLAG\tOLDEST\tL0 BYTES\n"
	for _, part := range d.Partitions {
		if l := part.Log; l != nil && l.LastReconciled != nil {
			age := (time.Duration(l.LagMs) * time.Millisecond).Round(time.Second)
			fmt.Fprintf(w, "%s%d\t%d\t%d\t%v\t%s\n", header, part.Partition, *l.LastReconciled, l.Lag, age,
				output.Size(*l.L0Bytes))
			header = ""
		}
	}
}

func printColumns(w io.Writer, d *inspect.Description) {
	fmt.Fprintln(w, "\nCOLUMN\tTYPE\tFIELD\tROLE")
	for _, c := range d.Columns {
		field := "-"
		role := output.OrDash(c.Role)
		if c.Field != "" {
			field = fmt.Sprintf("%q", c.Field)
		}
		if c.Source != "" && c.Source != "value" {
			role += ", from the " + c.Source
		}
		if c.Declared {
			role += ", declared"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", c.Name, cmp.Or(c.FullType, c.Type), field, role)
	}
}

// printNotes lists what the user may have to act on. It comes last, where long lists cannot push it off the screen.
func printNotes(w io.Writer, d *inspect.Description) {
	if r := d.Stale; r != nil {
		fmt.Fprintf(w, "\nstale: %s\n  fix: %s\n", escape.Line(r.Message), r.Fix)
	}
	if d.Snapshots == 0 && d.Problem == "" {
		fmt.Fprintf(w, "\nany typed columns and their hints appear with the first copy; until then, use: "+
			"korvet sql 'DESCRIBE \"%s\"'\n", d.Name)
	}
	for _, u := range d.Unfilled {
		fmt.Fprintf(w, "\n%s\n  fix: %s\n", u.Message, u.Cure())
	}
	for _, n := range d.Notices {
		fmt.Fprintf(w, "\n%s\n  fix: %s\n", escape.Line(n.Summary()), escape.Line(n.Cure()))
	}
	for _, h := range d.Hints {
		fmt.Fprintf(w, "\n%s\n  fix: %s\n", escape.Line(h.Message), escape.Line(h.Fix))
	}
	if b := d.Backfill; b.Files > 0 {
		fmt.Fprintf(w, "\nbackfill: %d of %s left (%d rows, %s); until it ends, queries can miss values\n", b.Files,
			output.Count(d.Files, "data file"), b.Rows, output.Size(b.Bytes))
	}
}

// compactionLine describes a compacted table. It is empty for any other.
func compactionLine(c *inspect.Compaction) string {
	if c == nil {
		return ""
	}
	line := fmt.Sprintf("compacted: %d live keys, %d dead rows, %d tombstones; %s, %s", c.LiveKeys, c.DeadRows,
		c.Tombstones, output.Count(c.HiddenFiles, "hidden file"), output.Size(c.HiddenBytes))
	if c.DirtyOffsets > 0 {
		line += fmt.Sprintf("; %d offsets are not compacted, so keys can repeat", c.DirtyOffsets)
	}
	return line + "\n"
}

// historyLine describes the rows that have left the log. It is empty for a table that does not keep them.
func historyLine(h *historywire.History) string {
	switch {
	case h == nil:
		return ""
	case h.Empty():
		return "history: no row has left the log yet\n"
	}
	return "history: " + h.String() + " have left the log, and only queries see them\n"
}

func historyValuesLine(v *inspect.HistoryValues) string {
	if v == nil {
		return ""
	}
	return fmt.Sprintf("raw values in history: %d dropped, %d kept, %d not checked\n", v.Dropped, v.Kept, v.Unchecked)
}

// clusteringLines describes a table that is or should be clustered. It is empty for any other.
func clusteringLines(c *inspect.Clustering) string {
	switch {
	case c == nil:
		return ""
	case c.Warning != "":
		return c.Message + "\n  warning: " + c.Warning + "\n"
	}
	return c.Message + "\n"
}

func (p printer) one(d *inspect.Description) error {
	fmt.Fprintf(p.out, "table %s, %s: topic %s, id %s\n%s\n", output.OrDash(d.Name), d.State, output.OrDash(d.Topic),
		d.TopicID, output.OrDash(d.Location))
	fmt.Fprintf(p.out, "metadata v%d, %s, changed %s, %s, fence %d\n", d.Version, output.Size(int64(d.MetadataBytes)),
		output.Time(d.UpdatedMs), output.Count(d.Snapshots, "snapshot"), d.Fence)
	fmt.Fprintf(p.out, "live rows: %s; size of all files: %s\n", liveRows(d.Table), storedSize(d.Table))
	fmt.Fprintf(p.out, "copied: %s, %d rows, %s; %s of deletes\n%s\n", output.Count(d.Files, "data file"), d.Rows,
		output.Size(d.Bytes), output.Count(d.DeleteFiles, "file"),
		compactionLine(d.Compaction)+historyLine(d.TableHistory)+historyValuesLine(d.HistoryValues)+
			clusteringLines(d.Clustering)+rewriteLine(d.Rewrite))
	w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PARTITION\tFILES\tROWS\tBYTES\tTABLE\tCOPIED TO\tLOG START\tLOCAL START\t"+
		"TIERED END\tLOG END\tNOT COPIED")
	for _, part := range d.Partitions {
		fmt.Fprintf(w, "%d\t%d\t%d\t%s\t%s\t%d\t%s\n", part.Partition, part.Files, part.Rows, output.Size(part.Bytes),
			span(part.First, part.Last), part.End, logCells(part.Log))
	}
	printReconciled(w, d)
	printColumns(w, d)
	fmt.Fprintln(w, "\nSNAPSHOT\tAT\tOPERATION\tBY\tADDED\tREMOVED\tOFFSETS\t")
	for _, s := range d.History {
		by := "engine"
		if s.Own {
			by = "korvet"
		}
		mark := ""
		if s.Current {
			mark = "  <- current"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", s.ID, output.Time(s.At), s.Operation, by,
			changed(s.Summary, "added"), changed(s.Summary, "deleted"), ranges(s.Summary), mark)
	}
	printFiles(w, d)
	printNotes(w, d)
	if err := w.Flush(); err != nil {
		return err
	}
	return p.problems([]*inspect.Table{d.Table})
}

func printFiles(w io.Writer, d *inspect.Description) {
	fmt.Fprintln(w, "\nFILE\tOFFSETS\tROWS\tBYTES\tTIMES")
	for _, f := range d.Data {
		rows := fmt.Sprint(f.Rows)
		times := "-"
		if f.Deletes {
			rows = "deletes"
		}
		if f.From != 0 || f.To != 0 {
			times = output.Time(f.From) + " to " + output.Time(f.To)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", within(f.Location, d.Location), span(f.First, f.Last), rows,
			output.Size(f.Bytes), times)
	}
}

func logCells(l *inspect.Log) string {
	if l == nil {
		return "-\t-\t-\t-\t-"
	}
	return fmt.Sprintf("%d\t%d\t%d\t%d\t%s", l.Start, l.LocalStart, l.TieredEnd, l.End,
		lagText(l.Lag, l.LagBytes, l.LagMs))
}

// changed formats the files and rows that a snapshot added or deleted, from its summary.
func changed(summary map[string]string, what string) string {
	files, records := summary[what+"-data-files"], summary[what+"-records"]
	if files == "" && records == "" {
		return "-"
	}
	return fmt.Sprintf("%s files, %s rows", orZero(files), orZero(records))
}

func orZero(text string) string {
	if text == "" {
		return "0"
	}
	return text
}

// ranges formats the offsets that a snapshot copied, by partition.
func ranges(summary map[string]string) string {
	list := tables.Ranges(summary)
	if len(list) == 0 {
		return "-"
	}
	const most = 3
	if len(list) > most {
		list = append(list[:most:most], fmt.Sprintf("%d more", len(list)-most))
	}
	return strings.Join(list, " ")
}

func span(first, last int64) string {
	if last < first || last < 0 {
		return "-"
	}
	return fmt.Sprintf("%d-%d", first, last)
}

func (p printer) verified(reports []*inspect.Report) error {
	if p.json {
		return output.JSON(p.out, reports)
	}
	var err error
	for _, r := range reports {
		if r.Omitted > 0 {
			fmt.Fprintf(p.out, "%s: %d offsets are transaction markers or aborted records\n", r.Table, r.Omitted)
		}
		for _, h := range r.Holes {
			fmt.Fprintf(p.out, "%s, partition %d: no records at offsets %d to %d: %s\n", r.Table, h.Partition, h.From,
				h.To-1, h.Cause)
		}
		for _, one := range r.Problems {
			place := r.Table
			if one.Partition >= 0 {
				place = fmt.Sprintf("%s, partition %d", r.Table, one.Partition)
			}
			if one.File != "" {
				place += ", " + one.File
			}
			fmt.Fprintf(p.out, "PROBLEM %s: %s\n", place, one.What)
		}
		p.splitKeys(r.Table, r.SplitKeys)
		if r.More > 0 {
			fmt.Fprintf(p.out, "and %d more\n", r.More)
		}
		fmt.Fprint(p.out, compactionLine(r.Compaction))
		_, err = fmt.Fprintf(p.out, "%s: %s and %d rows read (%s), %d rows deleted, %d records compared with Redis, "+
			"%s, %s\n", r.Table, output.Count(r.Files, "file"), r.Rows,
			output.Size(r.Bytes), r.Deleted, r.Compared, output.Count(len(r.Holes), "hole"),
			output.Count(len(r.Problems), "problem"))
	}
	return err
}

func (p printer) splitKeys(table string, split *inspect.SplitKeys) {
	if split == nil {
		return
	}

	fmt.Fprintf(p.out, "NOTE %s: the copied table has %s with rows in several partitions\n",
		table, output.Count(int(split.Keys), "key"))
	for _, example := range split.Examples {
		key := fmt.Sprintf("%q", example.Key.Text)
		if example.Key.Hex {
			key = "0x" + example.Key.Text
		}
		fmt.Fprintf(p.out, "  %s is in partitions %v\n", key, example.Partitions)
	}
	fmt.Fprintf(p.out, "  The live table shows only the newest row of each. To remove the others, run this in "+
		"'korvet sql':\n  %s;\n", split.Cure)
}

// within returns a file's location relative to its table. Java engines write file:/directory for file:///directory.
func within(location, table string) string {
	if rest, ok := strings.CutPrefix(location, "file:/"); ok && !strings.HasPrefix(rest, "/") {
		location = "file:///" + rest
	}
	return strings.TrimPrefix(location, table+"/")
}
