package erase

import (
	"context"
	"errors"
	"fmt"
)

// Redis's append-only file and its snapshot keep deleted data until they are rewritten.

// errNoFiles means that a server keeps its data only in memory.
var errNoFiles = errors.New("it has no files")

// Server is a Redis server that holds records.
type Server struct {
	Name string
	// Rewrite removes deleted data from the server's files. It returns the paths of copies that may still hold some.
	Rewrite func(context.Context) (copies []string, _ error)
	Advice  string // what the operator can do if Rewrite fails
}

// rewriteRedisFiles works on one server at a time, since each rewrite forks.
func (s *survey) rewriteRedisFiles(ctx context.Context) error {
	servers, err := s.Servers(ctx)
	if err != nil {
		return err
	}

	for _, server := range servers {
		s.options.Progress("rewriting the files of Redis at " + server.Name)
		copies, err := server.Rewrite(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}

		if err == nil {
			s.report.RedisFiles = append(s.report.RedisFiles, server.Name)
		} else if !errors.Is(err, errNoFiles) {
			s.add(PlaceRedisFiles, fmt.Sprintf("the files of Redis at %s were not rewritten: %v", server.Name, err),
				server.Advice)
		}

		for _, path := range copies {
			s.add(PlaceRedisFiles, fmt.Sprintf("Redis at %s has a copy of earlier data in %s", server.Name, path),
				"delete that file")
		}
	}
	return nil
}

// MissingReplica describes a replica that is known to exist, but cannot be reached.
func MissingReplica(primary string) Server {
	return Server{
		Name: "a replica of " + primary,
		Rewrite: func(context.Context) ([]string, error) {
			return nil, errors.New("it is offline, or has no known address")
		},
		Advice: "repeat the command when it is back; or rewrite or delete its files, and give --accept " + PlaceRedisFiles,
	}
}
