package redistest

import (
	"strconv"
	"strings"
	"testing"
)

// StartCluster starts a cluster of one server that has all slots.
func StartCluster(t testing.TB, args ...string) *Server {
	t.Helper()
	s := Start(t, append([]string{"--cluster-enabled", "yes"}, args...)...)
	command := []string{"CLUSTER", "ADDSLOTS"}
	for slot := range 16384 {
		command = append(command, strconv.Itoa(slot))
	}
	s.Do(command...)
	Eventually(t, "the cluster to serve its slots", func() bool {
		info := s.Do("CLUSTER", "INFO")
		return strings.Contains(info.String(), "cluster_state:ok")
	})
	return s
}
