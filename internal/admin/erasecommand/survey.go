package erasecommand

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/erasure"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// survey fills the report of an erasure with what concerns one table. state is set once the worker has done its part.
type survey struct {
	*Target
	isView  bool // The table is that of a materialized view of the erased one.
	state   *tables.State
	erasure *expunge.Erasure
	logEnds map[int32]int64 // at the request
	options *Options
	checks  checks
	report  *Report
}

func (s *survey) add(place, what, ends string) *Remainder {
	left := Remainder{Place: place, What: what, Ends: ends}
	if s.isView {
		left.View = s.Topic.Name
	}
	s.report.Remaining = append(s.report.Remaining, left)
	return &s.report.Remaining[len(s.report.Remaining)-1]
}

// run checks the erased table and those of its views, and then what they have in common.
func (s *survey) run(ctx context.Context, views []*survey) error {
	all := append([]*survey{s}, views...)
	erased := make([]objstore.Period, len(all))
	for i, table := range all {
		var err error
		erased[i], err = table.checkTable(ctx)
		if err != nil {
			return err
		}
	}

	if err := s.rewriteRedisFiles(ctx); err != nil {
		return err
	}
	for i, table := range all {
		if err := table.checkCopies(ctx, erased[i]); err != nil {
			return err
		}
	}

	if err := s.checkMoves(ctx); err != nil {
		return err
	}
	s.checkTopics()
	return ctx.Err()
}

// checkTable searches the table, and returns the times of the objects that its erasure has deleted.
func (s *survey) checkTable(ctx context.Context) (erased objstore.Period, err error) {
	erased, err = expunge.Steps{Table: s.Table}.ErasedObjects(ctx, s.state, s.erasure)
	if err != nil {
		return erased, err
	}
	if err := s.checkRecords(ctx); err != nil {
		return erased, err
	}
	return erased, s.checkColumns()
}

// checkCopies looks for the table's rows in Redis, in L0 objects, and in what the store and engines keep of its files.
func (s *survey) checkCopies(ctx context.Context, erased objstore.Period) error {
	shared, err := s.checkLogs(ctx)
	if err != nil {
		return err
	}

	if shared {
		if err := s.checkL0(ctx); err != nil {
			return err
		}
	}

	listed := s.checkStore(ctx, erased, s.state.Folders()...)
	if shared && listed { // L0 objects outlast an erasure, so they count whenever they were deleted
		s.checkStore(ctx, objstore.Period{WrittenBefore: erased.WrittenBefore}, s.Folder+l0.Folder+"/")
	}
	if refs := s.erasure.Refs; len(refs) > 0 {
		s.add(PlaceRefs, "tags or branches have kept earlier snapshots: "+strings.Join(refs, ", "),
			"drop any that are left in an engine, and repeat the command")
	}
	return nil
}

// checkLogs finds records that a failover has brought back, and reports whether the topic has used L0 objects.
func (s *survey) checkLogs(ctx context.Context) (shared bool, _ error) {
	logs, err := s.ReadLogs(ctx)
	back := false
	for p, status := range logs {
		end := s.erasure.Ends[p]
		inOpen := status.Length > 0 && status.FirstOffset < end
		inSealed := len(status.Segments) > 0 && status.Segments[0].Base < end
		back = back || inOpen || inSealed
		shared = shared || status.Layout == record.SharedLayout
	}

	if back {
		s.add(PlaceWorker, "Redis has gone back in time, and has erased records again", "repeat the command")
	}
	return shared || s.Topic.Config.Layout == record.SharedLayout, err
}

var errFound = errors.New("found")

// checkL0 looks for the objects of upload epochs that had begun when the rows were deleted.
func (s *survey) checkL0(ctx context.Context) error {
	root := s.Folder + l0.Folder + "/"
	names, err := s.Store.Folders(ctx, root)
	if err != nil {
		return err
	}

	last := l0ref.UploadEpochAt(uint64(cmp.Or(s.erasure.SinceMs, s.erasure.RequestedMs)), s.UploadEpoch)
	newest := l0ref.UploadEpoch(0)
	for _, name := range names {
		epoch, ok := l0ref.ParseFolder(name)
		if !ok || epoch > last {
			continue
		}
		err := s.Store.List(ctx, root+name+"/", func(objstore.Object) error { return errFound })
		if errors.Is(err, errFound) {
			newest = max(newest, epoch)
		} else if err != nil {
			return err
		}
	}

	if newest > 0 {
		left := s.add(PlaceL0, "L0 objects, which the topic shares with others, may hold the records",
			"they are collected once all shared topics have been copied; repeat the command then")
		left.EndsMs = int64(newest.Deadline()) + (s.L0Grace + 2*s.UploadEpoch).Milliseconds()
	}
	return nil
}

// checkStore looks for what the store keeps of deleted objects, and reports whether it could.
func (s *survey) checkStore(ctx context.Context, period objstore.Period, folders ...string) (listed bool) {
	for _, folder := range folders {
		left, err := objstore.FindLeftovers(ctx, s.Store, folder, period)
		if err != nil {
			s.add(PlaceStore, "the store may keep versions of deleted objects: "+err.Error(),
				"check its versioning and soft deletion yourself, and then give --accept "+PlaceStore)
			return false
		}
		if left.Versions > 0 {
			s.add(PlaceStore, fmt.Sprintf("the bucket keeps %d old versions of objects in %s", left.Versions, folder),
				"delete them or wait for the bucket's lifecycle rule, and repeat the command; if retention or "+
					"compaction keeps removing rows, every run finds newer versions, so then give --accept "+PlaceStore)
		}
		if left.Snapshots > 0 {
			s.add(PlaceStore, fmt.Sprintf("%d snapshots of HDFS hold earlier files of %s", left.Snapshots, folder),
				"delete them with hdfs dfs -deleteSnapshot, and repeat the command")
		}
		if left.Unfinished > 0 {
			s.add(PlaceStore, fmt.Sprintf("%d uploads in %s were never finished", left.Unfinished, folder),
				"abort them, or in a directory or HDFS delete the files .unfinished-*")
		}
	}
	return true
}

// checkMoves finds the copies that moves of the tier have left. Of the former stores, it can only see directories.
func (s *survey) checkMoves(ctx context.Context) error {
	place := movestate.Place{Store: s.Store, Folder: s.Folder}
	leaving, err := place.Read(ctx, movestate.Leaving)
	if err != nil {
		return err
	}
	if leaving != nil {
		s.add(PlaceStore, "an unfinished move may have copied the rows to "+leaving.To,
			"run 'korvet tables move' with --finish or --cancel, and repeat the command")
	}

	arrival, err := place.Arrival(ctx)
	if arrival == nil {
		return err
	}
	for _, folder := range arrival.Former {
		former, isDirectory := movestate.Directory(ctx, folder)
		if isDirectory && errors.Is(former.CheckNotClosed(ctx), movestate.ErrWrongStore) {
			s.add(PlaceStore, "the tier has moved from "+folder+", which still exists", "delete that folder")
		}
	}
	return nil
}

// checkTopics names the other logs that may have copies of the records.
func (s *survey) checkTopics() {
	var deadLetters []string
	for _, t := range s.Topics {
		if t.Config.DeadLetters && t.ID != s.Topic.ID {
			deadLetters = append(deadLetters, t.Name)
		}
	}

	if len(deadLetters) > 0 {
		s.add(PlaceDeadLetters, "share groups may have copied records to "+strings.Join(deadLetters, ", "),
			"erase them there, and then give --accept "+PlaceDeadLetters)
	}
	if s.Topic.Config.Mirrored {
		s.add(PlaceMirror, "the topic is or was a mirror, so its source cluster may have the records",
			"erase them there, and then give --accept "+PlaceMirror)
	}
}

// rewriteRedisFiles works on one server at a time, since each rewrite forks.
func (s *survey) rewriteRedisFiles(ctx context.Context) error {
	servers, err := s.Servers(ctx)
	if err != nil {
		return err
	}

	for _, server := range servers {
		s.options.Progress("rewriting the files of Redis at " + server.Name)
		copies, err := server.Rewrite(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}

		if err == nil {
			s.report.RedisFiles = append(s.report.RedisFiles, server.Name)
		} else if !errors.Is(err, erasure.ErrNoFiles) {
			s.add(PlaceRedisFiles, fmt.Sprintf("the files of Redis at %s were not rewritten: %v", server.Name, err),
				server.Advice)
		}

		for _, path := range copies {
			s.add(PlaceRedisFiles, fmt.Sprintf("Redis at %s has a copy of earlier data in %s", server.Name, path),
				"delete that file")
		}
	}
	return nil
}
