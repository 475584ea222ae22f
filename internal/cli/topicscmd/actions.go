package topicscmd

import (
	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
)

func (f *topicsFlags) addActions(parent *cobra.Command) {
	for _, a := range []cmdline.Action{{
		Use: "list", Aliases: []string{"ls"}, Short: "List topics", Selected: &f.list,
		Flags:   "long",
		Example: "  korvet topics list --long",
	}, {
		Use: "create TOPIC...", Short: "Create topics", Selected: &f.create, Names: &f.topics,
		Flags:   "topic partitions replication-factor table config if-not-exists",
		Example: "  korvet topics create orders --partitions 3 --table auto --config retention.ms=1d",
	}, {
		Use: "describe [TOPIC...]", Short: "Show partitions, offsets and settings; --all shows every effective setting",
		Selected: &f.describe, Names: &f.topics,
		Flags:   "topic all if-exists",
		Example: "  korvet topics describe orders --all",
	}, {
		Use: "alter TOPIC...", Short: "Change settings or add partitions", Selected: &f.alter, Names: &f.topics,
		Flags: "topic partitions table config append-config delete-config if-exists dry-run",
		Example: "  korvet topics alter orders --partitions 6 --config max.message.bytes=2MB " +
			"--delete-config retention.ms",
	}, {
		Use: "delete TOPIC...", Short: "Delete topics and their records", Selected: &f.delete, Names: &f.topics,
		Flags: "topic if-exists dry-run",
		Example: `  korvet topics delete orders --dry-run
  korvet topics delete orders returns --if-exists`,
	}} {
		a.AddTo(parent)
	}
}
