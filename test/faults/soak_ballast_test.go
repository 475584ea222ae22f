package faults

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
)

const (
	// ballastPercent of maxmemory is past the marks at which copied segments are evicted and producers are delayed.
	ballastPercent     = 75
	ballastRecordBytes = 30_000
	ballastTopic       = "ballast"
)

// maxMemoryFor returns Redis's limit. Filling it takes time, but a long run needs room for the metadata that it adds.
func maxMemoryFor(length time.Duration) int {
	if length < 5*time.Minute {
		return 64 << 20
	}
	return 128 << 20
}

// fillRedis writes to a topic that never leaves Redis until that is nearly full, and returns the topic's log.
func (s *peerSoak) fillRedis() (written []checker.Entry) {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	s.createTopic(ballastTopic, 1, map[string]string{"remote.storage.enable": "false"})
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Seeds()...), kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.must(err)
	defer client.Close()
	for percent := s.memoryPercent(); percent < ballastPercent; percent = s.memoryPercent() {
		missing := (ballastPercent - percent) * s.maxMemory / 100
		var records []*kgo.Record
		for range min(missing/2, 8<<20) / ballastRecordBytes {
			r := &kgo.Record{Topic: ballastTopic, Value: make([]byte, ballastRecordBytes), Timestamp: time.Now().Truncate(time.Millisecond)}
			rand.Read(r.Value)
			records = append(records, r)
		}
		s.must(client.ProduceSync(ctx, records...).FirstErr())
		for _, r := range records {
			written = append(written, load.Entry(r))
		}
	}
	s.logf("%d records of ballast", len(written))
	return written
}

func (s *peerSoak) checkBallast(written []checker.Entry) {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	log, err := load.ReadAll(ctx, s.Seeds(), ballastTopic)
	s.must(err)
	if !slices.Equal(log[0], written) {
		s.t.Errorf("the %d records of the ballast differ from the %d that were written", len(log[0]), len(written))
	}
}

// memoryPercent returns the share of maxmemory that the primary uses.
func (s *peerSoak) memoryPercent() int {
	for began := time.Now(); ; time.Sleep(soakPoll) {
		used, err := s.usedMemory()
		if err == nil {
			return 100 * used / s.maxMemory
		}
		if time.Since(began) > waitTimeout {
			s.t.Fatalf("read the primary's memory: %v", err)
		}
	}
}

func (s *peerSoak) usedMemory() (bytes int, err error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), adminTimeout)
	defer cancel()
	conn, err := s.peers.Cluster().DialPrimary(ctx)
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if _, err := io.WriteString(conn, "INFO memory\r\n"); err != nil {
		return 0, err
	}
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		if text, found := strings.CutPrefix(lines.Text(), "used_memory:"); found {
			return strconv.Atoi(text)
		}
	}
	return 0, errors.New("the connection ended before used_memory")
}
