package rediscmd

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/redisproxy"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/peers"
)

type proxyFlags struct {
	settings settings.Flags
	listen   string
}

func newProxy(e *process.Env) *cobra.Command {
	var f proxyFlags
	cmd := &cobra.Command{
		Use:   "proxy --listen 127.0.0.1:PORT",
		Short: "Let Redis clients on this machine reach a replicated cluster",
		Long: `Forward each connection to the primary of a replicated cluster, until it is interrupted. It runs on any machine that
has korvet.peers and the secret. An election closes the connections, and clients that reconnect reach the new primary.
Clients need a login from 'korvet redis create-reader'. The proxy has no TLS, so it listens only on a loopback address.` + settings.Help,
		Example: `  korvet redis proxy --listen 127.0.0.1:6380 --korvet.peers=a,b,c --korvet.peer-secret-file=secret
  redis-cli -u redis://reader-shipping:PASSWORD@127.0.0.1:6380 XREAD STREAMS korvet:storage:local:orders:0 0`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE:        func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), e) },
	}
	f.settings.Define(cmd.Flags())
	cmd.Flags().StringVar(&f.listen, "listen", "", "loopback `address` for Redis clients, such as 127.0.0.1:6380")
	return cmd
}

func (f *proxyFlags) run(ctx context.Context, e *process.Env) error {
	if f.listen == "" {
		return usage.Errorf("give the address for Redis clients, such as --listen 127.0.0.1:6380")
	}
	if err := redisproxy.CheckAddress(f.listen); err != nil {
		return usage.Errorf("--listen: %w", err)
	}
	c, err := f.settings.LoadToInspect(e)
	if err != nil {
		return err
	}
	cluster, err := direct.OpenPeers(c)
	if err != nil {
		return err
	}
	_, err = cluster.Status(ctx)
	if _, mismatch := errors.AsType[peers.MismatchError](err); mismatch {
		return err
	}
	if err != nil { // the cluster may start later
		e.Warn(err.Error())
	}
	listener, err := redisproxy.Listen(f.listen)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.Err, "korvet: forwarding redis://%s to the primary of %s\n", listener.Addr(), c.Redis.Peers.List)
	redisproxy.Proxy{DialPrimary: cluster.DialPrimary, OnError: warnOfChanges(e)}.Serve(ctx, listener)
	return nil
}

// warnOfChanges returns a function that prints an error unless it is the same as the last. Clients reconnect in a loop.
func warnOfChanges(e *process.Env) func(error) {
	var mu sync.Mutex
	var last string
	return func(err error) {
		mu.Lock()
		defer mu.Unlock()
		if err.Error() != last {
			last = err.Error()
			e.Warn(last)
		}
	}
}
