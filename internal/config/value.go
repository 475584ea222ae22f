package config

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
)

// assign parses text into the variable that field points to.
func assign(field any, text string) error {
	var err error
	switch p := field.(type) {
	case *string:
		*p = text
	case *bool:
		*p, err = parseBool(text)
	case *int:
		var n int64
		n, err = units.ParseInt(text, strconv.IntSize)
		*p = int(n)
	case *int32:
		var n int64
		n, err = units.ParseInt(text, 32)
		*p = int32(n)
	case *int64:
		*p, err = units.ParseInt(text, 64)
	case *Bytes:
		var n int64
		n, err = units.ParseSize(text)
		*p = Bytes(n)
	case *time.Duration:
		*p, err = units.ParseMillis(text)
	default:
		panic(fmt.Sprintf("config: no settings of type %T", field)) // a mistake in the table, found by its test
	}
	return err
}

// deref returns the value that a field of the table points to.
func deref(field any) any {
	switch p := field.(type) {
	case *string:
		return *p
	case *bool:
		return *p
	case *int:
		return *p
	case *int32:
		return *p
	case *int64:
		return *p
	case *Bytes:
		return *p
	case *time.Duration:
		return *p
	}
	return nil
}

// number returns a value as an integer, with durations in milliseconds, and the function that formats its type.
func number(v any) (int64, func(int64) string) {
	plain := func(n int64) string { return strconv.FormatInt(n, 10) }
	switch n := v.(type) {
	case int:
		return int64(n), plain
	case int32:
		return int64(n), plain
	case int64:
		return n, plain
	case Bytes:
		return int64(n), formatBytes
	case time.Duration:
		return n.Milliseconds(), formatMs
	}
	return 0, plain
}

func parseBool(text string) (bool, error) {
	switch strings.ToLower(units.Trim(text)) {
	case "true":
		return true, nil
	case "false":
		return false, nil
	}
	return false, errors.New("must be true or false")
}

// ParseLevels parses "info" or "info,server=debug,partition=warn" into the default level and levels per component.
func ParseLevels(text string) (slog.Level, map[string]slog.Level, error) {
	var all slog.Level
	components := map[string]slog.Level{}
	levels := map[string]slog.Level{
		"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
	}
	for i, word := range strings.Split(text, ",") {
		component, name, isPair := strings.Cut(strings.TrimSpace(word), "=")
		if !isPair {
			component, name = "", component
		}
		level, known := levels[strings.ToLower(name)]
		wantPair := i > 0
		unnamed := isPair && component == ""
		if !known || isPair != wantPair || unnamed {
			return 0, nil, errors.New("must be debug, info, warn or error, then component=level pairs after commas")
		}
		if isPair {
			components[component] = level
		} else {
			all = level
		}
	}
	return all, components, nil
}

func formatBytes(n int64) string {
	for _, u := range []struct {
		shift int
		name  string
	}{{30, "GB"}, {20, "MB"}, {10, "KB"}} {
		if n != 0 && n%(1<<u.shift) == 0 {
			return strconv.FormatInt(n>>u.shift, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

func formatMs(n int64) string {
	for _, u := range []struct {
		ms   int64
		name string
	}{{86_400_000, "d"}, {3_600_000, "h"}, {60_000, "m"}, {1000, "s"}} {
		if n != 0 && n%u.ms == 0 {
			return strconv.FormatInt(n/u.ms, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10) + "ms"
}
