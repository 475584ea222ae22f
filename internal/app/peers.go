package app

import (
	"context"
	"net"
	"strconv"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/peers/election"
)

// joinPeers connects the process to the replicated cluster that its settings name.
func (b *Broker) joinPeers(ctx context.Context) (err error) {
	o := datadir.PeerOptions{
		Child: b.child, Labels: map[string]string{peers.VersionLabel: b.opt.Version}, Log: b.log.With(componentKey, "peers"),
		DiskFull: func() bool { return b.disk.Space().Full() },
	}
	b.probes, err = openDirectoryProbes(ctx, &b.cfg)
	if err != nil {
		return err
	}
	if !b.cfg.IsPeer() {
		_, err := datadir.JoinPeers(&b.cfg, o)
		return err
	}
	id := int(b.cfg.Broker.ID)
	if b.probes != nil {
		o.Labels[probeLabel], err = b.probes.write(ctx, id)
		if err != nil {
			return err
		}
	}
	o.Listener, err = listenForPeers(b.cfg.Redis.Peers.Addresses()[id])
	if err != nil {
		return err
	}
	b.member, err = datadir.JoinPeers(&b.cfg, o)
	if err != nil {
		_ = o.Listener.Close()
		return err
	}
	o.Log.Info("looking for the peers", "listen", o.Listener.Addr().String(), "peers", b.cfg.Redis.Peers.List,
		"dir", b.child.Dir(), "redis_pid", b.child.PID())
	return nil
}

// listenForPeers binds all interfaces, since a name may not resolve yet or lead here through a translated address.
// Only a loopback address is bound as it is.
func listenForPeers(address string) (net.Listener, error) {
	host, portText, _ := net.SplitHostPort(address) // the settings were checked
	port, _ := strconv.Atoi(portText)
	if !config.IsLoopback(host) {
		host = "0.0.0.0"
	}
	return listen("port in korvet.peers", host, port)
}

// onStandby implements metadata.Options.OnStandby.
func (p *process) onStandby() bool { return p.member != nil && !p.member.Active() }

// memberProblems lists why a member is not ready. Catching up is such a reason, so that a rolling restart waits for it.
func (p *process) memberProblems() []string {
	if p.member == nil {
		return nil
	}
	status := p.member.Status()
	own := status.Members[status.Self]
	switch {
	case status.Problem != "":
		return []string{"the cluster has no usable primary: " + status.Problem}
	case status.OutOfSpace && own.Health == election.DiskFull: // Clients must reach a broker to delete records.
		return nil
	case !own.InSync():
		return []string{"this member is not in sync: " + own.Cause()}
	}
	return nil
}
