// Package rdb knows which Redis and Valkey servers can load which snapshots. A snapshot, in the RDB format, is both what
// a primary sends as a full copy and what an append-only file begins with.
package rdb

import (
	"cmp"
	"fmt"
)

// Format is the version of the RDB format. Zero means that it is not known.
type Format int

const (
	// Redis6 is the format of Redis 6.2, the oldest server that korvet supports.
	Redis6 Format = 9
	// lastShared is the format of Redis 7.2, from which Valkey was forked. Valkey loads none of Redis's later ones.
	lastShared Format = 11
	// FirstValkey is the format of Valkey 9.0, and the first that no Redis loads.
	FirstValkey Format = 80
)

// Release names a version of Redis or Valkey. The zero value is an unknown one.
type Release struct {
	Valkey  bool   `json:"valkey,omitempty"`
	Version string `json:"version,omitempty"`
}

func (r Release) String() string {
	switch {
	case r.Version == "":
		return "another version of Redis"
	case r.Valkey:
		return "Valkey " + r.Version
	}
	return "Redis " + r.Version
}

// Before reports whether the release belongs to an earlier series than a version, such as "7.0". It is false if either
// cannot be parsed.
func (r Release) Before(version string) bool {
	var major, minor, otherMajor, otherMinor int
	_, err := fmt.Sscanf(r.Version, "%d.%d", &major, &minor)
	_, otherErr := fmt.Sscanf(version, "%d.%d", &otherMajor, &otherMinor)
	if err != nil || otherErr != nil {
		return false
	}
	return cmp.Or(cmp.Compare(major, otherMajor), cmp.Compare(minor, otherMinor)) < 0
}

// Server is a release together with the format that it writes. The zero value is an unknown server, which is assumed to
// be compatible with every other.
type Server struct {
	Release
	Format Format `json:"format,omitempty"`
}

// Known reports whether the server has been identified.
func (s Server) Known() bool { return s.Format != 0 }

// Loads reports whether the server can load a snapshot in a format.
func (s Server) Loads(f Format) bool {
	if !s.Known() {
		return true
	}
	onlyForRedis := f > lastShared && f < FirstValkey
	return f <= s.Format && !(s.Valkey && onlyForRedis)
}

// CopiesFrom reports whether the server can load the full copy that a primary would send it.
func (s Server) CopiesFrom(primary Server) bool {
	// From 9.1 on, Valkey sends the shared format to a replica that does not know its own.
	fallsBack := primary.Valkey && !primary.Before("9.1")
	return s.Loads(primary.Format) || (fallsBack && s.Loads(lastShared))
}
