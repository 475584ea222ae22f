// Package clustercmd implements korvet cluster, which shows a cluster, elects a primary and acknowledges losses.
package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/eitherway"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/clusterinfo"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

type clusterFlags struct {
	settings         settings.Flags
	broker           connection.Flags
	partitions, json bool
	timeout          time.Duration
}

// New returns korvet cluster.
func New(e *process.Env) *cobra.Command {
	var f clusterFlags
	info := &cobra.Command{
		Use:   "info",
		Short: "Show brokers, Redis shards and replicas, partition leaders and storage workers",
		Long: `Show brokers, Redis shards and replicas, the failures that they survive, lost records, partition leaders and storage
workers. Of a replicated cluster it also shows the members and the latest election, or why there is no primary.
Exit code 1: something could not be read; the rest is still shown.` + eitherway.Help + settings.Help,
		Example: `  korvet cluster info -b broker:9092
  korvet cluster info --config korvet.yml
  korvet cluster info --redis-uri redis://localhost:6379 --partitions`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE:        func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), e) },
	}
	flags := info.Flags()
	f.settings.Define(flags)
	f.broker.Define(flags)
	flags.BoolVar(&f.partitions, "partitions", false, "list each partition's leader and shard")
	flags.BoolVar(&f.json, "json", false, "print JSON, with all partitions")
	flags.DurationVar(&f.timeout, "timeout", 10*time.Second, "time limit for reading, once connected; 0 means no limit")
	cmd := &cobra.Command{
		Use:   "cluster info|elect|acknowledge-losses",
		Short: "Show the cluster, elect a primary, and acknowledge lost records",
		Args:  usage.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(info, newElect(e), newAcknowledgeLosses(e))
	return cmd
}

func (f *clusterFlags) run(ctx context.Context, e *process.Env) error {
	info, err := eitherway.Work[*clusterinfo.Info]{
		Settings: &f.settings, Broker: &f.broker, Timeout: f.timeout,
		Ask:    eitherway.AskFor[*clusterinfo.Info](reportwire.Cluster),
		Direct: func(c *config.Config) (*clusterinfo.Info, error) { return direct.ClusterInfo(ctx, c, f.timeout) },
	}.Run(ctx, e)

	switch {
	case err != nil:
	case f.json:
		err = output.JSON(e.Out, info)
	default:
		err = f.print(e.Out, info)
	}
	if err == nil && len(info.Problems) > 0 {
		err = errors.New(strings.Join(info.Problems, "; "))
	}
	return err
}

func (f *clusterFlags) print(out io.Writer, info *clusterinfo.Info) error {
	if p := info.Durability.Peers; p != nil && p.Problem != "" {
		return printPeersOnly(out, p)
	}
	state := map[bool]string{true: "up", false: "down"}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if info.ClusterID != "" {
		fmt.Fprintf(w, "Cluster %s, storage format %d\n\n", escape.Line(info.ClusterID), info.Format)
	}
	fmt.Fprintln(w, "BROKER\tADDRESS\tSTATE\tHEARTBEAT\tLEADERS")
	for _, b := range info.Brokers {
		age := (time.Duration(b.HeartbeatAgeMs) * time.Millisecond).Round(time.Second)
		fmt.Fprintf(w, "%d\t%s\t%s\t%v ago\t%d\n", b.ID, escape.Line(b.Address), state[b.Live], age, b.Partitions)
	}
	fmt.Fprintln(w, "\nSHARD\tSTATE\tMEMORY\tMAXMEMORY\tPARTITIONS")
	for _, s := range info.Shards {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\n", s.Address, state[s.Reachable], sizeOrDash(s.UsedBytes),
			sizeOrDash(s.MaxBytes), s.Partitions)
	}
	printDurability(w, info.Durability)
	fmt.Fprintln(w, "\nWORKER\tSTATE\tBUCKETS\tFAILURE")
	for _, k := range info.Workers {
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\n", escape.Line(k.Name), state[k.Live], k.Buckets,
			escape.Line(cmp.Or(k.Failure, "-")))
	}
	if f.partitions {
		printPartitionPlacement(w, info.Topics)
	} else {
		printLeaderCounts(w, info.Topics)
	}
	return w.Flush()
}

func sizeOrDash(bytes int64) string {
	if bytes == 0 {
		return "-"
	}
	return output.Size(bytes)
}

func printPartitionPlacement(w io.Writer, topics []clusterinfo.Topic) {
	fmt.Fprintln(w, "\nTOPIC\tPARTITION\tLEADER\tSHARD")
	for _, t := range topics {
		for _, p := range t.Partitions {
			fmt.Fprintf(w, "%s\t%d\t%s\t%s\n", escape.Line(t.Name), p.Partition, leaderName(p.Leader),
				cmp.Or(p.Shard, "-"))
		}
	}
}

func printLeaderCounts(w io.Writer, topics []clusterinfo.Topic) {
	fmt.Fprintln(w, "\nTOPIC\tPARTITIONS\tLEADERS (BROKER:COUNT)")
	for _, t := range topics {
		counts := map[int32]int{}
		for _, p := range t.Partitions {
			counts[p.Leader]++
		}
		var leaders []string
		for _, id := range slices.Sorted(maps.Keys(counts)) {
			leaders = append(leaders, fmt.Sprintf("%s:%d", leaderName(id), counts[id]))
		}
		fmt.Fprintf(w, "%s\t%d\t%s\n", escape.Line(t.Name), len(t.Partitions), strings.Join(leaders, " "))
	}
}

func leaderName(id int32) string {
	if id < 0 {
		return "none"
	}
	return strconv.Itoa(int(id))
}
