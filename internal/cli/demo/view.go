package demo

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Endpoints are the addresses and names that the view shows for connecting other tools.
type Endpoints struct {
	Kafka, HTTP, Redis string // host:port
	RedisCLI           string // the command that opens redis-cli on it
	Namespace          string
	Catalog            string // URL of the Iceberg REST catalog; empty without a remote tier
	Postgres           string // the connection string of the PostgreSQL port, which is on if there is a catalog
	Program            string // the command that started korvet
}

// Sample holds the figures of one frame.
type Sample struct {
	Elapsed      time.Duration
	InRate       float64 // records per second
	OutRate      float64
	In, Out      int64 // since the start
	Failed       int64
	P50, P99     time.Duration // of acknowledgements, over the last samples
	RedisMemory  int64         // bytes; -1 if Redis does not respond
	Partitions   []Partition
	GroupState   string // of Group, as Kafka names it
	Tier         Tier
	LastEvent    string
	LastProblem  string
	ratesHistory []float64
	query        queryResult
}

// Partition holds a partition's offset range and the group's position in it.
type Partition struct {
	Start, End int64
	Committed  int64
	Reader     int // number of the assigned member; 0 if there is none
}

// lag counts the offsets that the group has not committed yet.
func (p Partition) lag() int64 { return max(0, p.End-max(p.Committed, p.Start)) }

// lines renders a sample for a terminal with the given number of rows.
func lines(p Endpoints, s Sample, rows int) []string {
	top := []string{
		fmt.Sprintf("korvet demo  kafka %s  http %s  redis %s", p.Kafka, p.HTTP, p.Redis),
		"  console at http://" + p.HTTP + "/",
		fmt.Sprintf("  in     %10s records/s   %14s records   %s", grouped(int64(s.InRate+0.5)), grouped(s.In),
			sparkline(s.ratesHistory)),
		fmt.Sprintf("  out    %10s records/s   %14s records", grouped(int64(s.OutRate+0.5)), grouped(s.Out)),
		fmt.Sprintf("  acknowledged  p50 %-9s p99 %-9s redis memory  %s", latency(s.P50), latency(s.P99),
			memory(s.RedisMemory)),
		"  " + s.LastEvent,
	}
	footer := []string{"  Ctrl-C stops everything"}
	if s.Failed > 0 || s.LastProblem != "" {
		footer = append(footer, fmt.Sprintf("  %s records failed: %s", grouped(s.Failed), s.LastProblem))
	}

	free := rows - len(top) - tierLines - len(footer)
	query := []string{""}
	if p.Catalog != "" {
		var rollup string // It takes the place of a blank line, so that the rest of the view stays put.
		if text := s.query.rollupText(); text != "" {
			rollup = "  rollup " + text
		}
		query = slices.Concat(query, s.query.lines(), []string{rollup})
		free -= queryHeight + 1
	}
	free-- // for the blank line after the group

	group := s.groupLines(free)
	free -= len(group)
	hints := p.hints(free)
	free -= len(hints)
	return slices.Concat(top, group, query, s.Tier.lines(tierLines+free), hints, footer)
}

// groupLines renders a line for each partition if that fits into height lines, and otherwise one for the group.
func (s Sample) groupLines(height int) []string {
	var lag int64
	out := []string{
		"",
		fmt.Sprintf("  group %s  %s", Group, s.GroupState),
		fmt.Sprintf("  %-9s %11s %11s %11s %10s  %s", "partition", "log start", "log end", "committed",
			"lag", "read by"),
	}
	for i, one := range s.Partitions {
		reader := "-"
		if one.Reader > 0 {
			reader = instancePrefix + strconv.Itoa(one.Reader)
		}
		lag += one.lag()
		out = append(out, fmt.Sprintf("  %-9s %11s %11s %11s %10s  %s", Topic+"-"+strconv.Itoa(i),
			grouped(one.Start), grouped(one.End), grouped(one.Committed), grouped(one.lag()), reader))
	}

	if len(out) > height {
		return []string{out[1] + "  lag " + grouped(lag)}
	}
	return out
}

// Queries of the live tables, quoted for a shell.
const (
	EventsQuery    = "'SELECT type, country, count(*) FROM " + Topic + " GROUP BY ALL'"
	PurchasesQuery = "'SELECT customer.country, lines[1].name FROM " + PurchasesTopic + "'"
)

// SQL returns the command that runs a query, which follows it.
func (p Endpoints) SQL() string { return p.Program + " sql --catalog http://" + p.HTTP }

// hints returns commands to try, as many as fit into height lines.
func (p Endpoints) hints(height int) (out []string) {
	consume := []string{fmt.Sprintf("  %s consume %s -b %s --num 5", p.Program, Topic, p.Kafka)}
	groups := []string{fmt.Sprintf("  %s groups describe --all-groups -b %s", p.Program, p.Kafka)}
	redis := []string{
		fmt.Sprintf("  %s XREVRANGE %s:storage:local:%s:0 + - COUNT 1", p.RedisCLI, p.Namespace, Topic),
	}

	all := [][]string{consume, groups, redis}
	if p.Catalog != "" {
		sql := "  " + p.SQL() + ` \`
		all = [][]string{
			consume, {"  tables at " + p.Catalog + " (Iceberg REST catalog)"}, {sql, "    " + EventsQuery},
			{"  psql " + p.Postgres}, groups, redis,
			{"  " + PurchasesTopic + " is an Avro topic, and its table has nested columns:", sql, "    " + PurchasesQuery},
		}
	}

	if height > 1 {
		out = append(out, "")
	}
	for _, hint := range all {
		if len(out)+len(hint) <= height {
			out = append(out, hint...)
		}
	}
	return out
}

// plain renders a sample as one line.
func plain(s Sample) string {
	var starts, ends, lags, readers []string
	for _, p := range s.Partitions {
		starts = append(starts, strconv.FormatInt(p.Start, 10))
		ends = append(ends, strconv.FormatInt(p.End, 10))
		lags = append(lags, strconv.FormatInt(p.lag(), 10))
		readers = append(readers, strconv.Itoa(p.Reader))
	}
	line := fmt.Sprintf("%ds in=%.0f/s out=%.0f/s total_in=%d total_out=%d ack_p50=%s ack_p99=%s redis_memory=%s "+
		"log_start=%s log_end=%s lag=%s read_by=%s",
		int(s.Elapsed.Seconds()+0.5), s.InRate, s.OutRate, s.In, s.Out, withoutSpaces(latency(s.P50)),
		withoutSpaces(latency(s.P99)), withoutSpaces(memory(s.RedisMemory)),
		strings.Join(starts, ","), strings.Join(ends, ","), strings.Join(lags, ","), strings.Join(readers, ","))
	if len(s.Tier.Logs) > 0 {
		line += " " + s.Tier.plain()
	}
	if s.Failed > 0 {
		line += fmt.Sprintf(" failed=%d", s.Failed)
	}
	return line
}

// withoutSpaces makes a value a single word, for name=value output.
func withoutSpaces(value string) string { return strings.ReplaceAll(value, " ", "") }

func latency(d time.Duration) string {
	switch {
	case d == 0:
		return "-"
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.2f ms", float64(d)/float64(time.Millisecond))
	default:
		return fmt.Sprintf("%.0f ms", float64(d)/float64(time.Millisecond))
	}
}

func memory(bytes int64) string {
	switch {
	case bytes < 0:
		return "no answer"
	case bytes < 1<<20:
		return fmt.Sprintf("%.1f KB", float64(bytes)/(1<<10))
	case bytes < 1<<30:
		return fmt.Sprintf("%.1f MB", float64(bytes)/(1<<20))
	default:
		return fmt.Sprintf("%.2f GB", float64(bytes)/(1<<30))
	}
}

// grouped formats 1234567 as 1,234,567.
func grouped(n int64) string {
	text := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign, text = "-", text[1:]
	}
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return sign + text
}

// sparkline draws values as bars relative to the largest.
func sparkline(values []float64) string {
	bars := []rune("▁▂▃▄▅▆▇█")
	largest := 0.0
	for _, v := range values {
		largest = max(largest, v)
	}
	var out strings.Builder
	for _, v := range values {
		i := 0
		if largest > 0 {
			i = int(v / largest * float64(len(bars)-1))
		}
		out.WriteRune(bars[i])
	}
	return out.String()
}
