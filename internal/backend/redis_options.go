package backend

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
)

// ConnOptions converts the settings of one Redis.
func ConnOptions(r config.Redis) (o redisconn.Options, err error) {
	o = redisconn.Options{Network: "tcp", Address: r.Address(), Seeds: []string{r.Address()}}
	for i, uri := range r.URIs() {
		seed, err := redisconn.ParseURI(uri)
		if err != nil {
			return o, err
		}
		if i == 0 {
			o = seed
		}
		o.Seeds = append(o.Seeds, seed.Address)
	}
	if o.Password == "" { // a password in the uri belongs to the uri's user
		o.Username, o.Password = cmp.Or(o.Username, r.Username), r.Password
	}
	s := &r.Sentinel
	o.Cluster = r.Cluster
	o.Sentinel = redisconn.Sentinel{Master: s.Master, Nodes: s.Addresses(), Username: s.Username, Password: s.Password}
	followCredentialFiles(&o, r)
	o.DialTimeout = min(r.Timeout, 5*time.Second)
	o.WaitAOF = r.WaitAOF
	if r.ChildServer != nil {
		childOptions(&o, r)
	}
	o.Managed = r.Managed
	o.Durability = redisconn.Durability{Namespace: r.Namespace, Replicas: r.Replicas, MinReplicas: r.MinReplicas}
	if r.Peers.Enabled() {
		peerOptions(&o, r)
	}
	if o.TLS != nil || r.TLS.Enabled {
		o.TLS, err = redisTLS(r.TLS)
	}
	return o, err
}

// childOptions uses the data directory to log in, and to wait for the disk on every version of Redis.
func childOptions(o *redisconn.Options, r config.Redis) {
	o.DialChild = r.ChildServer.Dial
	o.WaitAOF = false
	if r.ChildSyncs {
		o.Disk = r.ChildServer
	}
}

func redisTLS(t config.RedisTLS) (*tls.Config, error) {
	files := tlsconfig.Files{Cert: t.CertFile, Key: t.KeyFile, KeyPassword: t.KeyPassword, Trust: t.TrustCertFile}
	c, err := files.Client()
	if err != nil {
		return nil, fmt.Errorf("load the TLS files for Redis: %w", err)
	}
	c.ServerName = t.ServerName
	if t.CertFile != "" {
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			// certificate and key do not match in the middle of a renewal
			if renewed, err := files.Client(); err == nil {
				return &renewed.Certificates[0], nil
			}
			return &c.Certificates[0], nil
		}
	}
	return c, nil
}

// connectError explains a failure to connect, and marks it as a transientError if waiting may help.
func connectError(o redisconn.Options, err error) error {
	if wrong, ok := errors.AsType[redisconn.SettingError](err); ok {
		return wrong
	}
	if redisconn.Permanent(err) {
		//lint:ignore ST1005 Redis is a name
		return fmt.Errorf("Redis at %s refuses the connection; check user and password, and the database number, "+
			"in the Redis settings: %w", o, err)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		err = fmt.Errorf("%w: check korvet.redis.trust-cert-file and korvet.redis.tls-server-name", err)
	}
	return transientError{fmt.Errorf("connect to Redis at %s: %w", o, err)}
}

// MessagesError points to the right group of settings in an error about a separate Redis for messages.
func MessagesError(err error) error {
	if err != nil && strings.Contains(err.Error(), config.MetadataRedisGroup) {
		return fmt.Errorf("%w (for this Redis, the settings begin with %s)",
			err, strings.TrimSuffix(config.MessagesRedisGroup, "."))
	}
	return err
}

// transientError marks a failure that ends when Redis is available again.
type transientError struct{ error }

func (e transientError) Unwrap() error { return e.error }

// Transient reports whether an error ends when Redis is available again.
func Transient(err error) bool {
	_, connecting := errors.AsType[transientError](err)
	return !redisconn.Permanent(err) && (connecting || errors.Is(err, metadata.ErrUnavailable))
}
