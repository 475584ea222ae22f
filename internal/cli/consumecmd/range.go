package consumecmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/config/units"
)

// parseRange sets where reading starts and ends. An end implies --exit-at-end.
func (f *consumeFlags) parseRange() error {
	start, end, isRange := strings.Cut(strings.ToLower(f.offset), ":")
	start, end = units.Trim(start), units.Trim(end)
	switch {
	case start != "" && f.fromTime != "", f.fromBeginning && start+f.fromTime != "":
		return errors.New("give only one of --from-beginning, --offset and --from-time")
	case end != "" && f.untilTime != "":
		return errors.New("give only one end: in --offset or in --until-time")
	}
	f.consumer.ExitAtEnd = f.consumer.ExitAtEnd || end+f.untilTime != ""
	if isRange && f.fromTime == "" {
		start = cmp.Or(start, "start")
	}
	if err := cmp.Or(f.parseStart(start), f.parseEnd(end)); err != nil {
		return err
	}
	f.consumer.Query.Follow = !f.consumer.ExitAtEnd
	switch {
	case f.consumer.Query.Until == nil:
	case f.consumer.Group != "":
		return errors.New("--until-time and the end of an --offset range cannot be combined with --group")
	case !f.consumer.Query.From.Before(*f.consumer.Query.Until):
		return errors.New("the range is empty: its end, which is left out, must be after its start")
	}
	return nil
}

func (f *consumeFlags) onlyNew() bool {
	return !f.fromBeginning && !f.consumer.ExitAtEnd && f.offset+f.fromTime+f.consumer.Group == ""
}

func isEnd(word string) bool { return word == "end" || word == "latest" || word == "newest" }

func (f *consumeFlags) badOffset() error {
	return fmt.Errorf("--offset must be a number, start, end or a range such as 10:20, not %q; "+
		"for times, use --from-time and --until-time", f.offset)
}

func (f *consumeFlags) parseStart(word string) error {
	c := &f.consumer
	at := kgo.NewOffset()
	switch n, err := units.ParseInt(word, 64); {
	case f.fromTime != "":
		ms, err := cmdline.ParseDatetime(f.fromTime)
		if err != nil {
			return fmt.Errorf("--from-time: %w", err)
		}
		c.Query.From, c.GroupStart = messages.AtTime(ms), at.AfterMilli(ms)
		c.StartsAtTime = true
	case f.onlyNew(), isEnd(word):
		c.Query.From, c.GroupStart = messages.BeforeEnd(0), at.AtEnd()
	case word == "", word == "start", word == "earliest", word == "oldest", word == "beginning":
		f.consumer.GroupStart = at.AtStart()
	case err != nil:
		return f.badOffset()
	case n < 0:
		c.Last = -max(n, -math.MaxInt64)
		c.Query.From, c.GroupStart = messages.BeforeEnd(c.Last), at.AtEnd() // A group counts back from there.
	default:
		c.Query.From, c.GroupStart = messages.AtOffset(n), at.At(n)
	}
	return nil
}

func (f *consumeFlags) parseEnd(word string) error {
	switch n, err := units.ParseInt(word, 64); {
	case f.untilTime != "":
		ms, err := cmdline.ParseDatetime(f.untilTime)
		if err != nil {
			return fmt.Errorf("--until-time: %w", err)
		}
		f.consumer.Query.Until = new(messages.AtTime(ms))
	case word == "", isEnd(word):
	case err != nil || n < 0:
		return f.badOffset()
	default:
		f.consumer.Query.Until = new(messages.AtOffset(n))
	}
	return nil
}
