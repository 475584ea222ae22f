package erasecommand

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

// trySearch reports whether the erasure may begin. With a search that has failed its trial it may not, because it would
// destroy the only rows on which a corrected search can be tried.
func (s *survey) trySearch(ctx context.Context) (proceed bool, _ error) {
	if len(s.checks) == 0 {
		return true, nil
	}

	s.options.Progress("trying the search on the deleted rows")
	results := map[trial]int{}
	for _, c := range s.checks {
		result, err := s.try(ctx, c)
		switch {
		case ctx.Err() != nil:
			s.add(PlaceWorker, "the command was stopped before it had requested the erasure", repeatForLonger)
			return false, nil
		case err != nil:
			return false, err
		case result == failed:
			s.addFailedTrial(c)
		}
		results[result]++
	}

	s.report.Proven = results[passed] == len(s.checks)
	return results[failed] == 0 || slices.Contains(s.options.Accept, PlaceCheck), nil
}

func (s *survey) addFailedTrial(c *check) {
	what := c.Name + " matches none of the deleted rows, so it would not find a missed one either"
	if flaw := c.flaw(); flaw != "" {
		what += ": " + flaw
	}
	s.add(PlaceCheck, what, correctTheCheck)
}

// checkRecords looks for records that the DELETE could not see, or that were deleted too late for the erasure.
func (s *survey) checkRecords(ctx context.Context) error {
	versions := []*tables.State{s.state}
	oldest, err := expunge.Steps{Table: s.Table}.OldestKept(ctx, s.state, s.erasure)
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
type fileSet map[int32][]manifest.File

func (set fileSet) add(files *manifest.Files) {
	for p, list := range files.Data {
		all := slices.Concat(set[p], list)
		slices.SortFunc(all, func(a, b manifest.File) int {
			return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Location, b.Location))
		})
		set[p] = slices.CompactFunc(all, func(a, b manifest.File) bool { return a.Location == b.Location })
	}
}

func (s *survey) checkRows(ctx context.Context, files fileSet) error {
	if len(s.checks) == 0 {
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
	for _, c := range s.checks {
		if flaw := c.flaw(); flaw != "" && !s.isView { // A view need not have the fields of its source.
			s.add(PlaceCheck, flaw, correctTheCheck)
		}
	}
	if rows := &found[unreadable]; rows.count > 0 {
		s.add(PlaceUnreadable, rows.describe("rows that are binary, or lack the structure that --filter expects"),
			s.unreadableAdvice())
	}
	return nil
}

func (s *survey) unreadableAdvice() string {
	advice := "use --search for plain text and key_number for a binary number; "
	if s.state.HasDroppedValues() {
		advice += "for rows without a raw value, leave times, dates and decimals out of --filter; "
	}
	return advice + "otherwise check them with a program that can decode them, and give --accept " + PlaceUnreadable
}

func (s *survey) addRows(place string, rows *rowList, what, ends string) {
	if rows.count > 0 {
		left := s.add(place, rows.describe(what), ends)
		left.Where = rows.condition(s.state.Names())
	}
}

// addUnsearched reports the records that a DELETE may have missed, if there is no search to rule that out.
func (s *survey) addUnsearched() {
	const ends = "repeat the DELETE, and then this command with --filter or --search, which checks that none is left"
	switch {
	case s.isView: // Nobody deletes its rows.
	case s.erasure.Unseen:
		s.add(PlaceRecords, "some records were not yet in the table when an engine last changed it, and may match", ends)
	case s.Topic.Config.ColumnFormat().Debezium:
		s.add(PlaceRecords, "change events also hold a row's earlier state, which no column shows", ends)
	case s.state.HasDroppedValues():
		s.add(PlaceRecords, "a DELETE by the column value misses the rows whose raw values were dropped", ends)
	}
}

// checkColumns looks for typed columns that were named after a person, who was a field's name in some JSON value.
func (s *survey) checkColumns() error {
	names, err := expunge.ColumnsNamed(s.state, s.checks.matchName)
	if len(names) > 0 {
		s.add(PlaceColumns, "the table's schema has the text in the columns "+strings.Join(names, ", "),
			"only with the topic: copy its records to a new one, and delete it")
	}
	return err
}

// search sorts the rows of files by their verdict.
func (s *survey) search(ctx context.Context, files fileSet) (found [verdicts]rowList, _ error) {
	err := s.scan(ctx, s.state, s.checks, files, func(v verdict, r *kgo.Record) error {
		found[v].add(r.Partition, r.Offset)
		return nil
	})
	return found, err
}
