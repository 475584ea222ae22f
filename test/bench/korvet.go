package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/system"
)

func (m *measurement) isKorvet() bool { return m.broker() != nil }

// broker returns the system being measured if it is korvet, in any layout.
func (m *measurement) broker() *system.Korvet {
	k, _ := m.system.(*system.Korvet)
	return k
}

// allocations returns the number of objects that korvet has allocated since its start, or 0 if unavailable.
func (m *measurement) allocations(ctx context.Context) float64 {
	if !m.isKorvet() {
		return 0
	}
	value, err := m.counter(ctx, "go_memstats_mallocs_total")
	if err != nil {
		m.note("allocations are left out: %v", err)
	}
	return value
}

var errNoMetric = errors.New("korvet's /metrics has no")

// counter returns the sum of a korvet metric over all labels. A labelled metric that has not counted anything yet is
// absent, which gives errNoMetric.
func (m *measurement) counter(ctx context.Context, name string) (float64, error) {
	return readCounter(ctx, m.broker().URL("/metrics"), name)
}

func readCounter(ctx context.Context, url, name string) (float64, error) {
	resp, err := get(ctx, load.Access{}, url)
	if err != nil {
		return 0, err
	}
	defer resp.Close()
	lines := bufio.NewScanner(resp)
	sum, found := 0.0, false
	for lines.Scan() {
		rest, ok := strings.CutPrefix(lines.Text(), name)
		if !ok || rest == "" || rest[0] != ' ' && rest[0] != '{' {
			continue
		}
		value, err := strconv.ParseFloat(rest[strings.LastIndexByte(rest, ' ')+1:], 64)
		if err != nil {
			return 0, fmt.Errorf("korvet's metric %s: %w", name, err)
		}
		sum, found = sum+value, true
	}
	if !found {
		return 0, fmt.Errorf("%w %s", errNoMetric, name)
	}
	return sum, lines.Err()
}

// startProfile takes a CPU profile of the broker if -profile selects measure. part names the profile's file. The
// returned function waits for the profile.
func (m *measurement) startProfile(ctx context.Context, measure, part string) (wait func() error) {
	broker, isKorvet := m.system.(interface{ URL(path string) string })
	if measure != m.Profile || !isKorvet {
		return func() error { return nil }
	}
	name := fmt.Sprintf("%s-%s.prof", part, m.shape.slug())
	path := filepath.Join(m.out, name)
	done := make(chan error, 1)
	go func() {
		done <- saveProfile(ctx, m.admin(),
			broker.URL(fmt.Sprintf("/debug/pprof/profile?seconds=%d", int(m.ProfileFor.Seconds()))), path)
	}()
	return func() error {
		if err := <-done; err != nil {
			return fmt.Errorf("profile: %w", err)
		}
		m.note("profile: go tool pprof -top %s %s", m.korvet, path)
		return nil
	}
}

func saveProfile(ctx context.Context, access load.Access, url, path string) error {
	resp, err := get(ctx, access, url)
	if err != nil {
		return err
	}
	defer resp.Close()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	if _, err := io.Copy(file, resp); err != nil {
		file.Close()
		return err
	}
	return file.Close()
}

func get(ctx context.Context, access load.Access, url string) (io.ReadCloser, error) {
	resp, err := access.Get(ctx, url)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, fmt.Errorf("get %s: %s", url, resp.Status)
	}
	return resp.Body, nil
}
