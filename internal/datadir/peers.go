package datadir

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// peerSettingsFile, in a member's folder, tells the commands on this machine how to reach the cluster.
const peerSettingsFile = "settings.json"

// PeerOptions hold what a member needs beside its settings.
type PeerOptions struct {
	Child    *redisproc.Process
	Listener net.Listener // on the peer port
	DiskFull func() bool
	Labels   map[string]string
	Log      *slog.Logger
}

// JoinPeers makes the settings lead to the primary of the replicated cluster that they name. If this process is one of
// its members, it starts that and returns it.
func JoinPeers(c *config.Config, o PeerOptions) (*peers.Node, error) {
	cluster, err := backend.Peers(c.Redis)
	if err != nil {
		return nil, err
	}
	if !c.IsPeer() {
		setDialer(c, backend.PeerDialer(cluster))
		return nil, nil
	}
	node, err := peers.Start(peers.Options{
		Cluster: cluster, ID: int(c.Broker.ID), Listener: o.Listener, DataDir: o.Child.Dir(), DialRedis: o.Child.Dial,
		ReplicaBuffer: c.Memory.ReplicaBuffer, DiskFull: o.DiskFull, Labels: o.Labels, Log: o.Log,
		RewriteFiles: o.Child.RewriteFiles, SyncFiles: o.Child.Files().Sync,
	})
	if err != nil {
		return nil, fmt.Errorf("join the peers: %w", err)
	}
	o.Child.YieldRewritesTo(node.AnyRewrites)
	setDialer(c, node.DialPrimary)
	c.Redis.Managed = node
	if err := recordPeers(o.Child.Dir(), c.Redis.Peers); err != nil {
		o.Log.Warn("commands on this machine need korvet.peers and korvet.peer-secret-file", "error", err)
	}
	return node, nil
}

func setDialer(c *config.Config, dial func(context.Context) (net.Conn, error)) {
	c.Redis.DialPrimary = dial
	c.Messages.DialPrimary = dial
}

// checkAlone keeps a member's data from being changed outside its cluster, which would later take it for its own.
func checkAlone(dir string) error {
	if !peers.HasJoined(dir) {
		return nil
	}
	return fmt.Errorf("%s belongs to a replicated cluster: set korvet.peers, or delete %s to leave the cluster "+
		"with this copy of the data", dir, peers.Dir(dir))
}

// recordedPeers is the content of peerSettingsFile.
type recordedPeers struct {
	Peers      string `json:"peers"`
	SecretFile string `json:"secretFile"`
}

func recordPeers(dir string, p config.Peers) error {
	secretFile, err := filepath.Abs(p.SecretFile)
	if err != nil {
		return err
	}
	content, err := json.Marshal(recordedPeers{Peers: p.List, SecretFile: secretFile})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(peers.Dir(dir), peerSettingsFile), content, 0o600)
}

// findPeers returns the cluster in which the settings' data directory was last used, if there is one.
func findPeers(c *config.Config) (p config.Peers, found bool) {
	dir, err := Dir(c)
	if err != nil {
		return p, false
	}
	content, err := os.ReadFile(filepath.Join(peers.Dir(dir), peerSettingsFile))
	var recorded recordedPeers
	if err != nil || json.Unmarshal(content, &recorded) != nil {
		return p, false
	}
	p = config.Peers{List: recorded.Peers, SecretFile: recorded.SecretFile}
	return p, p.Enabled()
}

// IsMember reports whether the settings' data directory is that of a member of the cluster that they name.
func IsMember(c *config.Config) bool {
	p, found := findPeers(c)
	return found && slices.Equal(p.Addresses(), c.Redis.Peers.Addresses())
}

// forgetPeers removes the record of a cluster that the data directory never joined.
func forgetPeers(dir string) {
	_ = os.RemoveAll(peers.Dir(dir)) // commands would otherwise name that cluster in their errors
}
