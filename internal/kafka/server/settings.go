package server

import (
	"time"

	"github.com/korvet-io/korvet/internal/config"
)

// Settings are the server's limits. Only the connection limits can change at run time (SetMaxConnections). All fields
// must be set; start from NewSettings.
type Settings struct {
	// MaxRequestBytes bounds one frame, without its size prefix (socket.request.max.bytes).
	MaxRequestBytes int
	// Reading stops on all connections when the requests awaiting a response total MaxPendingBytes, and resumes when
	// they have fallen to ResumePendingBytes.
	MaxPendingBytes, ResumePendingBytes int64
	// MaxArrivingBytes bounds the requests below 1 MiB that are being read. MaxPendingBytes bounds the larger ones.
	MaxArrivingBytes int
	// LoginPoolBytes replaces MaxArrivingBytes for connections that have not logged in.
	LoginPoolBytes int
	// MaxInFlight bounds the requests awaiting a response on one connection.
	MaxInFlight int
	// MaxUnsentBytes bounds a connection's unwritten Encoded responses. Above it, the connection is not read.
	MaxUnsentBytes int64
	// MaxConnections makes new connections wait (max.connections), MaxConnectionsPerIP closes them
	// (max.connections.per.ip). 0: no limit.
	MaxConnections, MaxConnectionsPerIP int
	// IdleTimeout closes a connection without traffic and without a request in flight (connections.max.idle.ms).
	IdleTimeout time.Duration
	// FrameTimeout closes a connection that starts a frame and does not complete it in time.
	FrameTimeout time.Duration
	// WriteTimeout closes a connection whose client stops reading a response for this long.
	WriteTimeout time.Duration
	// LoginTimeout closes a connection that has not completed its TLS handshake and SASL login.
	LoginTimeout time.Duration
	// FailedLoginDelay delays the response to a failed login (connection.failed.authentication.delay.ms).
	FailedLoginDelay time.Duration
	// MaxSession is how soon a SASL client must re-authenticate (connections.max.reauth.ms). 0: no limit.
	MaxSession time.Duration
}

// NewSettings returns the settings for a configuration.
func NewSettings(c *config.Config) Settings {
	s := Settings{
		MaxRequestBytes:     int(c.Broker.MaxRequestBytes),
		MaxPendingBytes:     int64(c.Broker.MaxPendingBytes),
		ResumePendingBytes:  int64(c.Broker.ResumePendingBytes),
		MaxArrivingBytes:    int(c.Memory.ArrivingRequests),
		LoginPoolBytes:      8 << 20,
		MaxInFlight:         64,
		MaxUnsentBytes:      1 << 20,
		MaxConnections:      c.Broker.MaxConnections,
		MaxConnectionsPerIP: c.Broker.MaxConnectionsPerIP,
		IdleTimeout:         c.Broker.ConnectionsMaxIdle,
		FrameTimeout:        c.Broker.FrameTimeout,
		WriteTimeout:        c.Broker.ResponseQueueTimeout,
		LoginTimeout:        10 * time.Second,
		FailedLoginDelay:    c.Login.FailureDelay,
		MaxSession:          c.Login.MaxSession,
	}
	if c.Authenticates() {
		s.LoginPoolBytes = s.MaxArrivingBytes / 8
		s.MaxArrivingBytes -= s.LoginPoolBytes
	}
	return s
}
