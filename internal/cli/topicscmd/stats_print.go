package topicscmd

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/korvet-io/korvet/internal/admin/topicstats"
	"github.com/korvet-io/korvet/internal/cli/output"
)

func printStats(out io.Writer, s *topicstats.Report, asJSON bool) error {
	if asJSON {
		return output.JSON(out, s)
	}
	fmt.Fprintf(out, "topic %s: %s sampled, of %s, values of %.0f bytes on average", s.Topic,
		output.Count(s.Sampled, "record"), output.Count(int(s.Offsets), "offset"), s.ValueBytes)
	if s.Nulls > 0 {
		fmt.Fprintf(out, ", %d null", s.Nulls)
	}
	fmt.Fprintln(out)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(w, "codec\tbytes/value\tratio\tcompress us\tdecompress us\tRedis bytes/record\t\n")
	for _, r := range s.Rows {
		memory, mark := "-", ""
		if r.RedisBytes > 0 {
			memory = fmt.Sprintf("%.0f", r.RedisBytes)
		}
		if r.Present {
			mark = "  <- current"
		}
		fmt.Fprintf(w, "%s\t%.0f\t%.1f\t%.1f\t%.1f\t%s\t%s\n", r.Name(), r.StoredBytes, r.Ratio, r.CompressUs,
			r.DecompressUs, memory, mark)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if s.DictionaryBytes == 0 {
		fmt.Fprintln(out, "no dictionary can be trained on these values: they are too few, too short or all the same")
	}
	_, err := fmt.Fprintf(out, "recommended: %s\n", s.Recommended.Text)
	return err
}
