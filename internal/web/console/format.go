package console

import (
	"fmt"
	"html/template"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/health/freshness"
)

const noValue = "–"

func templateFuncs() template.FuncMap {
	return template.FuncMap{
		"count":          formatInteger,
		"bytes":          numeric(formatBytes),
		"duration":       numeric(formatMillis),
		"retention":      numeric(formatRetention),
		"logRetention":   formatLogRetention,
		"ago":            func(ms int64) string { return humanize.Time(time.UnixMilli(ms)) },
		"utc":            func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateTime) },
		"per":            func(total, n int64) int64 { return (total + n/2) / max(1, n) },
		"visible":        visible,
		"segment":        url.PathEscape,
		"ranges":         formatRanges,
		"trimPrefix":     strings.TrimPrefix,
		"hasPrefix":      strings.HasPrefix,
		"join":           strings.Join,
		"statusText":     http.StatusText,
		"readable":       readableSetting,
		"groupPath":      groupPath,
		"subjectPath":    subjectPath,
		"printable":      printable,
		"printableLines": printableLines,
		"charts":         trafficCharts,
		"tierBar":        tierBar,
		"userPath":       func(name string) string { return namedPath("/users/", name, "") },
		"operations":     operationChoices,
		"typedSize":      numeric(func(n float64) string { return typedSize(int64(min(n, 1<<62))) }),
		"staleLabel":     staleLabel,
		"levels":         compatibilityLevels,
		"rate":           formatRate,
	}
}

func staleLabel(cause freshness.Cause) string {
	return map[freshness.Cause]string{
		freshness.Off: "Copying is off", freshness.Delayed: "Delayed", freshness.Transaction: "Held by a transaction",
		freshness.Failing: "Failing", freshness.NoWorker: "No worker", freshness.Pending: "Waiting for the worker",
	}[cause]
}

// numeric lets a template format any number, or a pointer to one.
func numeric(format func(float64) string) func(any) string {
	return func(n any) string {
		v := reflect.Indirect(reflect.ValueOf(n))
		if !v.IsValid() {
			return noValue
		}
		return format(v.Convert(reflect.TypeFor[float64]()).Float())
	}
}

// formatInteger takes any signed integer or a pointer to one, and keeps all 64 bits.
func formatInteger(n any) string {
	if v := reflect.Indirect(reflect.ValueOf(n)); v.IsValid() {
		return humanize.Comma(v.Int())
	}
	return noValue
}

// visible quotes a name that a client chose if a browser would hide, merge or reorder some of its characters.
func visible(name string) string {
	if name == "" || name[0] == '"' || name != strings.Join(strings.Fields(name), " ") || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strings.ReplaceAll(strconv.Quote(name), "  ", ` \x20`)
	}
	return name
}

// formatRanges writes sorted partitions as "0–2, 5".
func formatRanges(partitions []int32) string {
	var text strings.Builder
	for i, p := range partitions {
		switch {
		case i == 0:
			fmt.Fprint(&text, p)
		case p != partitions[i-1]+1:
			fmt.Fprint(&text, ", ", p)
		case i == len(partitions)-1 || partitions[i+1] != p+1:
			fmt.Fprint(&text, "–", p)
		}
	}
	return text.String()
}

func formatCount(n float64) string { return humanize.Commaf(n) }

// formatRate keeps a decimal of a low rate, which would otherwise look like none.
func formatRate(n float64) string {
	if n < 10 {
		return formatCount(math.Round(n*10)/10) + "/s"
	}
	return formatCount(math.Round(n)) + "/s"
}

func formatBytes(n float64) string { return humanize.IBytes(uint64(max(0, n))) }

func formatMillis(ms float64) string {
	unit := "ms"
	for _, next := range []struct {
		factor float64
		unit   string
	}{{1000, "s"}, {60, "min"}, {60, "h"}, {24, "d"}} {
		if ms < next.factor {
			break
		}
		ms, unit = ms/next.factor, next.unit
	}
	precision := 10.0
	if ms < 1 {
		precision = 100
	}
	return formatCount(math.Round(ms*precision)/precision) + " " + unit
}

func formatRetention(ms float64) string {
	if ms < 0 {
		return "forever"
	}
	return formatMillis(ms)
}

// formatLogRetention names the limits of a log. The size is that of each partition.
func formatLogRetention(r topicconfig.Retention) string {
	age := formatRetention(float64(r.Ms))
	size := formatBytes(float64(r.Bytes)) + "/partition"
	switch {
	case r.Bytes < 0:
		return age
	case r.Ms < 0:
		return size
	}
	return age + " or " + size
}

// readableSetting restates a large number of milliseconds or bytes, and a retention without a limit.
func readableSetting(name, value string) string {
	switch n, err := strconv.ParseInt(value, 10, 64); {
	case n == -1 && topicconfig.IsRetention(name):
		return "forever"
	case err != nil || n < 1000:
	case n == math.MaxInt64:
		return "unlimited"
	case strings.HasSuffix(name, ".ms"):
		return formatMillis(float64(n))
	case strings.HasSuffix(name, ".bytes"):
		return formatBytes(float64(n))
	}
	return ""
}
