package groupscmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
)

// validate checks the flags. changed reports whether a flag was given.
func (f *groupsFlags) validate(changed func(string) bool) (groups.ResetOptions, error) {
	if err := f.validateAction(); err != nil {
		return groups.ResetOptions{}, err
	}
	if err := f.validateDetails(); err != nil {
		return groups.ResetOptions{}, err
	}
	job := groups.ResetOptions{AllTopics: f.allTopics, Execute: f.reset.execute, Offset: f.reset.toOffset,
		Shift: f.reset.shiftBy, Share: f.share}
	for _, text := range f.topics {
		s, err := parseSelection(text)
		if err != nil {
			return groups.ResetOptions{}, fmt.Errorf("--topic %s: %w", text, err)
		}
		job.Selections = append(job.Selections, s)
	}
	strategies := slices.DeleteFunc(slices.Clone(resetStrategies), func(way string) bool { return !changed(way) })
	if !f.resetOffsets {
		if len(strategies) > 0 || f.reset.dryRun || f.reset.execute || f.reset.export {
			return groups.ResetOptions{}, errors.New("--to-..., --by-duration, --shift-by, --from-file, --dry-run, " +
				"--execute and --export apply only to --reset-offsets")
		}
		return job, nil
	}
	err := f.validateReset(strategies, &job)
	return job, err
}

// validateAction checks the action and the selection of groups.
func (f *groupsFlags) validateAction() error {
	actions := 0
	for _, wanted := range []bool{f.list, f.describe, f.resetOffsets, f.delete, f.deleteOffsets} {
		if wanted {
			actions++
		}
	}
	switch {
	case actions != 1:
		return errors.New("groups needs exactly one action: list, create, describe, alter, delete or delete-offsets")
	case len(f.groups) > 0 && f.allGroups:
		return errors.New("--group and --all-groups cannot be combined")
	case f.list && (len(f.groups) > 0 || f.allGroups):
		return errors.New("list takes no groups; use 'korvet groups describe GROUP'")
	case f.deleteOffsets && (len(f.groups) != 1 || f.allGroups):
		return errors.New("delete-offsets needs exactly one group")
	case !f.list && len(f.groups) == 0 && !f.allGroups:
		return errors.New("name a group, or use --all-groups")
	case slices.Contains(f.groups, "") && !f.deleteOffsets:
		return errors.New("a group's name must not be empty")
	}
	return nil
}

// validateDetails checks the flags that apply only to some actions.
func (f *groupsFlags) validateDetails() error {
	sections := 0
	for _, wanted := range []bool{f.members, f.offsets, f.state.On} {
		if wanted {
			sections++
		}
	}
	switch {
	case f.state.On && !f.list && !f.describe:
		return errors.New("--state applies only to --list and --describe")
	case f.kind.On && !f.list:
		return errors.New("--type applies only to --list")
	case len(f.state.Values) > 0 && !f.list:
		return errors.New("--state takes values only when listing groups")
	case (f.members || f.offsets || f.verbose) && !f.describe:
		return errors.New("--members, --offsets and --verbose apply only to --describe")
	case f.describe && sections > 1:
		return errors.New("--members, --offsets and --state cannot be combined")
	case (len(f.topics) > 0 || f.allTopics) && !f.resetOffsets && !f.deleteOffsets:
		return errors.New("--topic and --all-topics apply only to --reset-offsets and --delete-offsets")
	case len(f.topics) > 0 && f.allTopics:
		return errors.New("--topic and --all-topics cannot be combined")
	case f.deleteOffsets && len(f.topics) == 0:
		return errors.New("delete-offsets needs --topic")
	}
	return nil
}

// validateReset checks the reset strategy and parses its argument into job.
func (f *groupsFlags) validateReset(strategies []string, job *groups.ResetOptions) error {
	switch {
	case len(strategies) != 1:
		return fmt.Errorf("choose the new offsets with exactly one of --%s", strings.Join(resetStrategies, ", --"))
	case f.reset.dryRun && f.reset.execute:
		return errors.New("--dry-run and --execute cannot be combined")
	case f.reset.fromFile != "" && (len(f.topics) > 0 || f.allTopics):
		return errors.New(
			"--from-file cannot be combined with --topic or --all-topics, because the file names the topics")
	case f.reset.fromFile == "" && len(f.topics) == 0 && !f.allTopics:
		return errors.New("choose the partitions with --topic or --all-topics")
	}
	job.Strategy = groups.Strategy(strategies[0])
	var err error
	switch strategies[0] {
	case "to-datetime":
		job.Time, err = cmdline.ParseDatetime(f.reset.toDatetime)
	case "by-duration":
		job.Strategy = groups.ToDatetime
		job.Time, err = parseAge(f.reset.byDuration)
	case "from-file":
		job.Plan, err = readPlan(f.reset.fromFile)
	}
	if err != nil {
		return fmt.Errorf("--%s: %w", strategies[0], err)
	}
	return nil
}
