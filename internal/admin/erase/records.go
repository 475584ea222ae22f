package erase

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
)

// trySearch reports whether the erasure may begin. With a search that has failed its trial it may not, because it would
// destroy the only rows on which a corrected search can be tried.
func (s *survey) trySearch(ctx context.Context) (proceed bool, _ error) {
	if s.options.Search.isEmpty() {
		return true, nil
	}

	s.options.Progress("trying the search on the deleted rows")
	result, err := s.try(ctx, s.check)
	switch {
	case ctx.Err() != nil:
		s.add(PlaceWorker, "the command was stopped before it had requested the erasure", repeatForLonger)
		return false, nil
	case err != nil:
		return false, err
	}

	s.report.Proven = result == passed
	if result != failed {
		return true, nil
	}

	what := "the check matches none of the deleted rows, so it would not find a missed one either"
	if flaw := s.check.flaw(); flaw != "" {
		what += ": " + flaw
	}
	s.add(PlaceCheck, what, correctTheCheck)
	return slices.Contains(s.options.Accept, PlaceCheck), nil
}

// checkRecords looks for records that the DELETE could not see, or that were deleted too late for the erasure.
func (s *survey) checkRecords(ctx context.Context) error {
	versions := []*tables.State{s.state}
	oldest, err := tables.Eraser{Table: s.Table}.OldestKept(ctx, s.state, s.erasure)
	if err != nil {
		return err
	}
	if oldest != nil {
		versions = append(versions, oldest)
	}

	data := fileSet{}
	tombstones := fileSet{}
	for _, version := range versions {
		files, err := s.Table.Files(ctx, version)
		if err != nil {
			return err
		}
		hidden, err := s.Table.Hidden(ctx, version)
		if err != nil {
			return err
		}
		data.add(files)
		tombstones.add(hidden.Tombstones)
	}

	if err := s.checkRows(ctx, data); err != nil {
		return err
	}
	return s.checkTombstones(ctx, tombstones)
}

// fileSet holds files by partition, sorted by first offset.
type fileSet map[int32][]tables.File

func (set fileSet) add(files *tables.Files) {
	for p, list := range files.Data {
		all := slices.Concat(set[p], list)
		slices.SortFunc(all, func(a, b tables.File) int {
			return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Location, b.Location))
		})
		set[p] = slices.CompactFunc(all, func(a, b tables.File) bool { return a.Location == b.Location })
	}
}

func (s *survey) checkRows(ctx context.Context, files fileSet) error {
	if s.options.Search.isEmpty() {
		s.addUnsearched()
		return nil
	}

	s.options.Progress("searching the table")
	found, err := s.search(ctx, files)
	if err != nil {
		return err
	}

	s.report.Searched = true
	s.addRows(PlaceRecords, &found[matching], "matching rows", "delete them, and repeat the command")
	s.addRows(PlaceCheck, &found[similar], "rows that have what you seek in another field, spelling or encoding",
		"look at them, delete the person's and repeat the command; if only others' are left, give --accept "+PlaceCheck)
	if flaw := s.check.flaw(); flaw != "" {
		s.add(PlaceCheck, flaw, correctTheCheck)
	}
	if rows := &found[unreadable]; rows.count > 0 {
		s.add(PlaceUnreadable, rows.describe("rows that are binary, or lack the structure that --filter expects"),
			"use --search for plain text and key_number for a binary number; otherwise check them with a program "+
				"that can decode them, and give --accept "+PlaceUnreadable)
	}
	return nil
}

func (s *survey) addRows(place string, rows *rowList, what, ends string) {
	if rows.count > 0 {
		left := s.add(place, rows.describe(what), ends)
		left.Where = rows.condition()
	}
}

// addUnsearched reports the records that a DELETE may have missed, if there is no search to rule that out.
func (s *survey) addUnsearched() {
	const ends = "repeat the DELETE, and then this command with --filter or --search, which checks that none is left"
	switch {
	case s.erasure.Unseen:
		s.add(PlaceRecords, "some records were not yet in the table when an engine last changed it, and may match", ends)
	case s.Topic.Config.ColumnFormat().Debezium:
		s.add(PlaceRecords, "change events also hold a row's earlier state, which no column shows", ends)
	}
}

func (s *survey) checkTombstones(ctx context.Context, files fileSet) error {
	if s.options.Search.readsKeys() {
		found, err := s.search(ctx, files)
		switch {
		case found[matching].count > 0:
			s.addTombstones(found[matching].describe("matching tombstones"))
		case found[similar].count > 0:
			s.addTombstones(found[similar].describe("tombstones with a similar key"))
		case found[unreadable].count > 0:
			s.addTombstones(found[unreadable].describe("tombstones whose key cannot be read"))
		}
		return err
	}

	for _, list := range files {
		if len(list) > 0 {
			s.addTombstones("tombstones, which a DELETE does not see, may have the keys; " +
				"--search checks them, as does a --filter that names the key")
			break
		}
	}
	return nil
}

// checkColumns looks for typed columns that were named after a person, who was a field's name in some JSON value.
func (s *survey) checkColumns() error {
	names, err := s.state.ColumnsNamed(s.options.Search.matchesName)
	if len(names) > 0 {
		s.add(PlaceColumns, "the table's schema has the text in the columns "+strings.Join(names, ", "),
			"only with the topic: copy its records to a new one, and delete it")
	}
	return err
}

func (s *survey) addTombstones(what string) {
	left := s.add(PlaceTombstones, what, "consumers need them for delete.retention.ms; repeat the command after that")
	if c := &s.Topic.Config; c.Compact {
		left.EndsMs = s.erasure.StageMs + c.DeleteRetentionMs + c.DeleteRetentionMs/4 // they expire by the file
	}
}

// search sorts the rows of files by their verdict.
func (s *survey) search(ctx context.Context, files fileSet) (found [verdicts]rowList, _ error) {
	err := s.scan(ctx, s.check, files, func(v verdict, r *kgo.Record) error {
		found[v].add(r.Partition, r.Offset)
		return nil
	})
	return found, err
}
