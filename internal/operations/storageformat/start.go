package storageformat

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// ErrOldRelease refuses a start beside a process that does not support metadata.OldestFormat.
var ErrOldRelease = errors.New("this version cannot run beside a release before 0.8.0: stop all brokers and workers, " +
	"and then start the new version; see 'korvet docs guides/upgrading'")

// surveyInterval is how often a start looks whether the old processes still run.
const surveyInterval = 200 * time.Millisecond

// Start raises a format below metadata.OldestFormat for a starting broker or worker. Several may do so at once.
type Start struct {
	Installation
	// LongestLease bounds the wait for a worker's lease, which is too long if Redis's clock has been set back.
	LongestLease time.Duration
	Log          *slog.Logger
}

// Run raises the format of a cluster. An old process may have been killed a moment ago, so Run waits until its
// registration or lease expires, and returns ErrOldRelease only if it is renewed.
func (s Start) Run(ctx context.Context, found metadata.Installation) error {
	survey, err := s.awaitExpiry(ctx)
	if err != nil {
		return err
	}
	if err := s.Raise(ctx, found.ClusterID, metadata.OldestFormat, survey); err != nil {
		return err
	}

	s.Log.Info("raised the storage format: releases before 0.8.0 cannot start any more",
		"from", found.Format, "to", metadata.OldestFormat)
	return nil
}

// awaitExpiry returns a survey whose old processes all count as dead.
func (s Start) awaitExpiry(ctx context.Context) (Survey, error) {
	first, err := s.Survey(ctx, metadata.OldestFormat)
	if err != nil || len(first.TooOld) == 0 {
		return first, err
	}

	var limit time.Duration
	for _, p := range first.TooOld {
		limit = max(limit, p.Left)
	}
	limit = min(limit, max(s.LongestLease, s.Stale))
	deadline := time.Now().Add(limit)
	s.Log.Info("waiting to see whether the processes of a release before 0.8.0 have stopped",
		"processes", names(first.TooOld), "at_most", limit.Round(time.Second))

	for wait.Sleep(ctx, surveyInterval) {
		expired := time.Now().After(deadline)
		latest, err := s.Survey(ctx, metadata.OldestFormat)
		if err != nil {
			return latest, err
		}

		if running := renewedSince(first, latest); len(running) > 0 {
			return latest, fmt.Errorf("still running: %s: %w", names(running), ErrOldRelease)
		}
		if expired || len(latest.TooOld) == 0 {
			return latest, nil
		}
	}
	return first, ctx.Err()
}

// renewedSince returns the old processes that have shown between two surveys that they run.
func renewedSince(first, latest Survey) []Process {
	return slices.DeleteFunc(slices.Clone(latest.TooOld), func(p Process) bool {
		unchanged := func(before Process) bool { return before.Name == p.Name && before.renewal == p.renewal }
		return slices.ContainsFunc(first.TooOld, unchanged)
	})
}

func names(processes []Process) string {
	var list []string
	for _, p := range processes {
		list = append(list, p.Name)
	}
	return strings.Join(list, ", ")
}
