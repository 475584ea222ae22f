package app

import (
	"fmt"
	"os"

	"github.com/korvet-io/korvet/internal/metadata"
)

// stopPath names the file with the boot id and the last heartbeat of a broker that could not deregister as it stopped.
func (l *ownerLock) stopPath() string { return l.file.Name() + ".stopped" }

// noteStopWithRedis writes that file. Without it, the next start reports a possible loss.
func (l *ownerLock) noteStopWithRedis(heartbeat metadata.Node) {
	if l != nil {
		_ = os.WriteFile(l.stopPath(), fmt.Appendln(nil, heartbeat.BootID, heartbeat.SeenMs), 0o600)
	}
}

// stoppedWithRedis reports whether a registration is that of such a broker, and Redis has kept its last heartbeat.
func (l *ownerLock) stoppedWithRedis(registered metadata.Node) bool {
	if l == nil {
		return false
	}

	content, _ := os.ReadFile(l.stopPath()) // A missing file fails the scan.
	var boot string
	var seenMs int64
	_, err := fmt.Sscan(string(content), &boot, &seenMs)
	return err == nil && boot == registered.BootID.String() && seenMs <= registered.SeenMs
}
