package redistest

import (
	"os"
	"path/filepath"
)

// ReadAOF returns the commands in the append-only file of a server that is not rewriting it.
func (s *Server) ReadAOF() []byte {
	s.t.Helper()
	content, err := os.ReadFile(s.aofPath())
	if err != nil {
		s.t.Fatal(err)
	}
	return content
}

// RestartWithAOF kills the server, and starts it with an earlier result of ReadAOF, or with the beginning of one.
func (s *Server) RestartWithAOF(content []byte) {
	s.t.Helper()
	s.Kill()
	if err := os.WriteFile(s.aofPath(), content, 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.Restart()
}

func (s *Server) aofPath() string {
	parts, _ := filepath.Glob(filepath.Join(s.dir, "appendonlydir", "*.incr.aof")) // The pattern is valid.
	if len(parts) == 0 {
		return filepath.Join(s.dir, "appendonly.aof") // of Redis 6.2
	}
	return parts[len(parts)-1]
}

// RecommendedUser returns the arguments for a server whose default user has only the rights that korvet requires.
func RecommendedUser() []string {
	return []string{"--user", "default", "on", "nopass", "~korvet:*", "+@all", "-@dangerous", "+info"}
}
