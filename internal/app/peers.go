package app

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// joinPeers connects the process to the replicated cluster that its settings name. child is nil unless it is a member.
func (p *process) joinPeers(child *redisproc.Process) (err error) {
	o := datadir.PeerOptions{
		Child: child, Labels: map[string]string{"version": p.opt.Version}, Log: p.log.With(componentKey, "peers"),
	}
	if child != nil {
		o.Listener, err = listenForPeers(p.cfg.Redis.Peers.Addresses()[p.cfg.Broker.ID])
		if err != nil {
			return err
		}
	}
	p.member, err = datadir.JoinPeers(&p.cfg, o)
	switch {
	case err != nil && o.Listener != nil:
		_ = o.Listener.Close()
	case p.member != nil:
		o.Log.Info("looking for the peers", "listen", o.Listener.Addr().String(), "peers", p.cfg.Redis.Peers.List,
			"dir", child.Dir(), "redis_pid", child.PID())
	}
	return err
}

// listenForPeers binds all interfaces, since a name may not resolve yet or lead here through a translated address.
// Only a loopback address is bound as it is.
func listenForPeers(address string) (net.Listener, error) {
	host, portText, _ := net.SplitHostPort(address) // the settings were checked
	port, _ := strconv.Atoi(portText)
	if ip, _ := netip.ParseAddr(host); !ip.IsLoopback() && host != "localhost" {
		host = "0.0.0.0"
	}
	return listen("port in korvet.peers", host, port)
}

// memberProblems lists why a member is not ready. One that is catching up is not, so that a rolling restart waits for it.
func (p *process) memberProblems() []string {
	if p.member == nil {
		return nil
	}
	status := p.member.Status()
	own := status.Members[status.Self]
	switch {
	case status.Problem != "":
		return []string{"the cluster has no usable primary: " + status.Problem}
	case own.Problem != "":
		return []string{"this member is not in sync: " + own.Problem}
	case !own.InSync():
		return []string{fmt.Sprintf("this member is not in sync: it is %s", own.Role)}
	}
	return nil
}
