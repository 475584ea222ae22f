package backend

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/peers/link"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Peers returns the replicated cluster that the settings name. It reads the secret.
func Peers(r config.Redis) (peers.Cluster, error) {
	secret, err := link.LoadSecret(r.Peers.SecretFile)
	if err != nil {
		return peers.Cluster{}, redisconn.SettingError(err.Error())
	}
	return peers.Cluster{Addresses: r.Peers.Addresses(), Names: link.NewNames(), Secret: secret, Namespace: r.Namespace}, nil
}

// peersOnce calls Peers at its first use only. The Cluster follows changes of the secret, and outlasts a damaged file.
func peersOnce(r config.Redis) func() (peers.Cluster, error) {
	return sync.OnceValues(func() (peers.Cluster, error) { return Peers(r) })
}

// PeerStatus returns a function that asks the members for their status, or nil if the settings name no replicated
// cluster.
func PeerStatus(r config.Redis) func(context.Context) (peers.Status, error) {
	if !r.Peers.Enabled() {
		return nil
	}
	load := peersOnce(r)
	return func(ctx context.Context) (peers.Status, error) {
		cluster, err := load()
		if err != nil {
			return peers.Status{}, err
		}
		return cluster.Status(ctx)
	}
}

// peerOptions makes a client connect through korvet's peers, and wait for a majority of them.
func peerOptions(o *redisconn.Options, r config.Redis) {
	o.Address = r.Peers.List
	o.Durability.Quorum = true
	load := peersOnce(r)
	if o.Managed == nil {
		o.Managed = remotePeers(load)
	}

	o.Dial = r.DialPrimary
	if o.Dial != nil {
		return
	}
	o.Dial = func(ctx context.Context) (net.Conn, error) {
		cluster, err := load()
		if err != nil {
			return nil, err
		}
		return PeerDialer(cluster)(ctx)
	}
}

// remotePeers implements redisconn.Managed for a process that is no member. It loads the cluster on first use.
type remotePeers func() (peers.Cluster, error)

func (load remotePeers) Sync(ctx context.Context) error {
	cluster, err := load()
	if err != nil {
		return err
	}
	return cluster.Sync(ctx)
}

func (load remotePeers) Timeline(ctx context.Context) (string, error) {
	cluster, err := load()
	if err != nil {
		return "", err
	}
	return cluster.Timeline(ctx)
}

// PeerDialer returns the function by which a process that is no member connects to a cluster's primary.
func PeerDialer(cluster peers.Cluster) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		c, err := cluster.DialPrimary(ctx)
		if mismatch, ok := errors.AsType[peers.MismatchError](err); ok {
			return nil, redisconn.SettingError(mismatch)
		}
		return c, err
	}
}
