package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/tlsconfig"
	"github.com/korvet-io/korvet/internal/web"
)

const certificateCheckInterval = time.Second

// kafkaListener is an open Kafka port. Its AdvertisedPort is never 0.
type kafkaListener struct {
	config.Listener
	socket net.Listener
}

func listenerLabel(name string) string { return cmp.Or(name, "default") }

// openListeners opens every port. After an error the caller closes them.
func (b *Broker) openListeners() (err error) {
	if b.certificates, err = loadCertificates(&b.cfg); err != nil {
		return err
	}
	for _, l := range servedListeners(&b.cfg) {
		socket, err := listen(l.Group+"port", l.Host, l.Port)
		if err != nil {
			return err
		}
		l.AdvertisedPort = cmp.Or(l.AdvertisedPort, portOf(socket))
		b.kafka = append(b.kafka, kafkaListener{l, socket})
		b.cfg.Broker.AdvertisedPort = b.kafka[0].AdvertisedPort
	}
	if b.httpListener, err = listen("korvet.http.port", b.cfg.HTTP.Host, b.cfg.HTTP.Port); err != nil {
		return err
	}
	if certificate := b.certificates[web.ListenerName]; certificate != nil {
		b.httpListener = tls.NewListener(b.httpListener, certificate.Config())
	}
	return nil
}

// servedListeners is empty for a standalone worker.
func servedListeners(c *config.Config) []config.Listener {
	if !c.Broker.Enabled {
		return nil
	}
	return c.Broker.Listeners()
}

func (b *Broker) closeListeners() {
	for _, l := range b.kafka {
		_ = l.socket.Close() // its server may have closed it
	}
	if b.httpListener != nil {
		_ = b.httpListener.Close()
	}
}

// endpoints returns the advertised addresses of the additional listeners.
func (b *Broker) endpoints() map[string]metadata.Endpoint {
	all := map[string]metadata.Endpoint{}
	for _, l := range b.kafka {
		if l.Name != "" {
			all[l.Name] = metadata.Endpoint{Host: l.AdvertisedHost, Port: int32(l.AdvertisedPort)}
		}
	}
	return all
}

// serveKafka serves a listener in the background until the server shuts down.
func (b *Broker) serveKafka(ctx context.Context, p *parts, l kafkaListener) {
	b.log.Info("serving Kafka clients", "listen", l.socket.Addr().String(),
		"advertised", net.JoinHostPort(l.AdvertisedHost, strconv.Itoa(l.AdvertisedPort)),
		"http", b.httpListener.Addr().String(), "redis", backend.RedisAddress(b.cfg.Messages), "version", b.opt.Version,
		"listener", listenerLabel(l.Name), "tls", l.TLS.Enabled, "sasl", l.SASL.Names())
	if len(b.kafka) == 1 && l.AdvertisedHost == "localhost" && l.socket.Addr().(*net.TCPAddr).IP.IsUnspecified() {
		b.log.Info("clients on other machines or in containers cannot connect, " +
			"because the broker advertises localhost: set korvet.broker.advertised-host")
	}
	served := &server.Listener{
		Listener: l.socket, Name: l.Name, Mechanisms: b.mechanisms(l.SASL, b.users.Load()), OnLogin: b.logins.record,
	}
	if l.TLS.Enabled {
		served.TLS = b.certificates[l.Name].Config()
	}
	b.running.Go(func() {
		if err := p.server.Serve(served); !errors.Is(err, server.ErrServerClosed) && ctx.Err() == nil {
			b.fail(err)
		}
	})
}

// loadCertificates returns the configuration of each listener that uses TLS, by the listener's name.
func loadCertificates(c *config.Config) (map[string]*tlsconfig.Server, error) {
	http := config.Listener{Name: web.ListenerName, Group: "korvet.http.", TLS: c.HTTP.TLS}
	http.TLS.ClientAuthRequired = false // web.Auth enforces it, so that health checks need no certificate
	all := map[string]*tlsconfig.Server{}
	for _, l := range append(servedListeners(c), http) {
		if t := l.TLS; t.Enabled {
			s, err := tlsconfig.NewServer(tlsconfig.Files{
				Cert: t.CertFile, Key: t.KeyFile, KeyPassword: t.KeyPassword, Trust: t.TrustCertFile,
			}, t.ClientAuthRequired)
			if err != nil {
				return nil, fmt.Errorf("%stls: %w", l.Group, err)
			}
			all[l.Name] = s
		}
	}
	return all, nil
}

// reloadCertificate follows a listener's TLS files until ctx ends.
func (b *Broker) reloadCertificate(ctx context.Context, listener string, s *tlsconfig.Server) {
	for tick, failing := time.Tick(certificateCheckInterval), false; ; {
		changed, err := s.Reload()
		if changed {
			b.log.Info("reloaded the TLS files", "listener", listener, "expires", s.Leaf().NotAfter)
		} else if err != nil && !failing {
			b.log.Warn("cannot reload the TLS files: the previous ones stay in use", "listener", listener, "error", err)
		}
		failing = err != nil
		b.metrics.Certificate(listener, s.Leaf().NotAfter, failing)
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}
