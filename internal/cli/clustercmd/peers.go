package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/peers"
)

func newElect(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "elect --accept-data-loss",
		Short: "Elect a primary that may lack acknowledged writes",
		Long: `Make a replicated cluster continue although no member is known to have every acknowledged write, as after a crash of the
primary and another machine. Of the members that respond, the one with the most data is elected. Writes that only the
others have are lost for good, so start as many machines as you can first. It needs most of the members, and changes
nothing while the cluster has a primary. Without the flag it only shows the situation, and exits with 1.`,
		Example: `  korvet cluster elect
  korvet cluster elect --accept-data-loss`,
	}
	var accepted bool
	cmd.Flags().BoolVar(&accepted, "accept-data-loss", false, "give up the writes that only the missing members have")
	return settings.Command(e, cmd, func(ctx context.Context, c *config.Config) error {
		cluster, err := direct.OpenPeers(c)
		if err != nil {
			return err
		}
		if !accepted {
			return explainElection(ctx, e.Out, cluster)
		}
		e.AnnounceRedis(c.Redis)
		err = acceptLoss(ctx, e.Out, cluster)
		direct.Audit(ctx, c, direct.Change("elect", "cluster", "").With("accept_data_loss", "true"), err)
		return err
	})
}

// explainElection always returns an error, since nothing was elected.
func explainElection(ctx context.Context, out io.Writer, cluster peers.Cluster) error {
	p, err := durability.PeerSource(cluster.Status).Read(ctx)
	if err != nil {
		return err
	}
	if err := printPeersOnly(out, p); err != nil {
		return err
	}
	if p.Problem == "" {
		return fmt.Errorf("the cluster has a primary, %s, so there is nothing to elect", p.Primary)
	}
	return errors.New("nothing was changed: an election now would lose for good the acknowledged writes that only the " +
		"missing members have. Start as many machines as you can. If most respond and the cluster still waits, " +
		"add --accept-data-loss")
}

func acceptLoss(ctx context.Context, out io.Writer, cluster peers.Cluster) error {
	s, err := cluster.AcceptLoss(ctx)
	if err != nil {
		return fmt.Errorf("elect a primary: %w", err)
	}
	if s.Primary < 0 {
		return errors.New("a primary was elected, but the next election has begun: see 'korvet cluster info'")
	}
	fmt.Fprintf(out, "elected %s in epoch %d; it serves once most members have its data\n",
		s.Members[s.Primary].Address, s.ElectionEpoch)
	if s.LossEpoch == s.ElectionEpoch {
		fmt.Fprintln(out, "the possible loss is reported until you run 'korvet cluster acknowledge-losses'")
	}
	return nil
}

// printPeersOnly writes what is known of a replicated cluster without Redis.
func printPeersOnly(out io.Writer, p *durability.Peers) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	printMembers(w, p)
	fmt.Fprintln(w, escape.Line(p.Survives()))
	return w.Flush()
}

// printMembers writes the members as a table, and then the latest election.
func printMembers(w io.Writer, p *durability.Peers) {
	fmt.Fprintln(w, "MEMBER\tADDRESS\tROLE\tLAG\tMAXMEMORY\tVERSION\tPROBLEM")
	for _, m := range p.Members {
		lag := "-"
		if m.LagBytes != nil {
			lag = output.Size(*m.LagBytes)
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s\n", m.ID, m.Address, m.Role, lag, sizeOrDash(m.MaxBytes),
			escape.Line(cmp.Or(m.Version, "-")), escape.Line(cmp.Or(m.Note(), "-")))
	}
	fmt.Fprintf(w, "\n%s\n", escape.Line(p.Election()))
	if p.VersionWarning != "" {
		fmt.Fprintf(w, "Warning: %s.\n", escape.Line(p.VersionWarning))
	}
}
