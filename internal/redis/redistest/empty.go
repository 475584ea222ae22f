package redistest

import (
	"os"
	"path/filepath"
)

// RestartEmpty kills the server and starts it on the same port without its data. A Cluster node keeps its slots.
func (s *Server) RestartEmpty() {
	s.t.Helper()
	s.Kill()
	for _, name := range []string{"appendonlydir", "appendonly.aof", "dump.rdb"} {
		if err := os.RemoveAll(filepath.Join(s.dir, name)); err != nil {
			s.t.Fatal(err)
		}
	}
	s.Restart()
}

// RestartWith stops the server in order, and starts it with further arguments, as after an edit of redis.conf.
func (s *Server) RestartWith(args ...string) {
	s.t.Helper()
	if s.cmd != nil {
		s.Shutdown()
	}
	s.args = append(s.args, args...)
	s.Restart()
}
