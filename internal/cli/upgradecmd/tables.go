package upgradecmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// A broker or worker converts each table with older rules for its columns when it first meets it. The dry run shows what
// that will change, so it is meant for a cluster that still runs the former version.

// askForConversions lists the conversions from the brokers' reports and the topics' records.
func askForConversions(ctx context.Context, client *kgo.Client) (list []*tablecheck.Conversion, _ error) {
	admin := kadm.NewClient(client)
	all, err := topics.List(ctx, admin)
	if err != nil {
		return nil, err
	}

	for _, t := range all {
		if t.Internal {
			continue
		}

		conversion, err := askForConversion(ctx, client, t.Topic)
		if errors.Is(err, kafkaadmin.ErrNoReport) {
			return list, errors.New("the broker cannot report its columns: give the command its settings instead, as with --config")
		}
		if err != nil {
			return list, fmt.Errorf("topic %s: %w", t.Topic, err)
		}
		if conversion != nil {
			list = append(list, conversion)
		}
	}
	return list, nil
}

// askForConversion returns nil if the topic has no table that awaits its conversion.
func askForConversion(ctx context.Context, client *kgo.Client, topic string) (*tablecheck.Conversion, error) {
	settings, err := topics.Settings(ctx, kadm.NewClient(client), topic)
	if err != nil || !topics.HasTable(settings) {
		return nil, err
	}

	stored, err := tablecheck.ReadStored(ctx, client, topic)
	if errors.Is(err, tablecheck.ErrNoTable) {
		return nil, nil
	}
	if err != nil || !typedcolumns.HasOlderRules(stored.Schema) {
		return nil, err
	}

	if err := stored.ReadRecords(ctx, client, topic); err != nil {
		return nil, err
	}
	return stored.Preview(ctx, tablecheck.Topic{Name: topic, Settings: tablecheck.SettingValues(settings)})
}

// readConversions lists the conversions from the store and Redis.
func readConversions(ctx context.Context, c *config.Config) (list []*tablecheck.Conversion, _ error) {
	storage, err := direct.OpenStorage(ctx, c)
	if errors.Is(err, direct.ErrNoTier) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer storage.Close()

	err = storage.EachOlderTable(ctx, version.String(), func(t direct.OlderTable) error {
		stored := tablecheck.Stored{Schema: t.Schema, Limits: typedcolumns.Limits(c.Storage.Remote.JSON), Records: t.Records}
		conversion, err := stored.Preview(ctx, tablecheck.Topic{Name: t.Topic.Name, Settings: t.Topic.Configs, Config: &t.Topic.Config})
		if err == nil {
			list = append(list, conversion)
		}
		return err
	})
	return list, err
}

func printConversions(out io.Writer, list []*tablecheck.Conversion) error {
	for _, c := range list {
		if len(c.Changes) == 0 {
			fmt.Fprintf(out, "The table of %s will be rewritten. In %d of its records, no column changes.\n\n", c.Topic, c.Records)
			continue
		}

		fmt.Fprintf(out, "The table of %s will be rewritten. By %d of its records, these columns change:\n", c.Topic, c.Records)
		if err := c.Print(out); err != nil {
			return err
		}
		fmt.Fprintln(out)
	}
	return nil
}
