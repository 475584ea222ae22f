package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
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

// ports holds the sockets of a process and their certificates.
type ports struct {
	*process
	kafka        []kafkaListener // the default listener first; empty in a standalone worker
	http         net.Listener
	postgres     net.Listener                 // nil if the port is off
	certificates map[string]*tlsconfig.Server // by listener name
}

// open opens every port. After an error the caller closes them.
func (p *ports) open() (err error) {
	if err := p.cfg.CheckExposure(); err != nil {
		return err
	}
	p.certificates, err = loadCertificates(&p.cfg)
	if err != nil {
		return err
	}
	for _, l := range servedListeners(&p.cfg) {
		socket, err := listen(l.Group+"port", l.Host, l.Port)
		if err != nil {
			return err
		}
		l.AdvertisedPort = cmp.Or(l.AdvertisedPort, portOf(socket))
		p.kafka = append(p.kafka, kafkaListener{l, socket})
		p.cfg.Broker.AdvertisedPort = p.kafka[0].AdvertisedPort
	}
	p.http, err = listen("korvet.http.port", p.cfg.HTTP.Host, p.cfg.HTTP.Port)
	if err != nil {
		return err
	}
	p.cfg.HTTP.Port = portOf(p.http)

	if !p.cfg.ServesPostgres() {
		return nil
	}
	p.postgres, err = listen("korvet.postgres.port", p.cfg.Postgres.Host, p.cfg.Postgres.Port)
	if err != nil {
		return err
	}
	p.cfg.Postgres.Port = portOf(p.postgres)
	return nil
}

// servedListeners is empty for a standalone worker.
func servedListeners(c *config.Config) []config.Listener {
	if !c.Broker.Enabled {
		return nil
	}
	return c.Broker.Listeners()
}

func (p *ports) close() {
	for _, l := range p.kafka {
		_ = l.socket.Close() // its server may have closed it
	}
	if p.http != nil {
		_ = p.http.Close()
	}
	if p.postgres != nil {
		_ = p.postgres.Close()
	}
}

// endpoints returns the advertised addresses of the additional listeners.
func (p *ports) endpoints() map[string]metadata.Endpoint {
	all := map[string]metadata.Endpoint{}
	for _, l := range p.kafka {
		if l.Name != "" {
			all[l.Name] = metadata.Endpoint{Host: l.AdvertisedHost, Port: int32(l.AdvertisedPort)}
		}
	}
	return all
}

// httpAddr returns the address that the HTTP port is bound to.
func (p *ports) httpAddr() *net.TCPAddr { return p.http.Addr().(*net.TCPAddr) }

// useSASL reports whether any Kafka listener requires a SASL login.
func (p *ports) useSASL() bool {
	return slices.ContainsFunc(p.kafka, func(l kafkaListener) bool { return l.SASL.Enabled })
}

// serveKafka serves a listener in the background until the server shuts down.
func (p *ports) serveKafka(ctx context.Context, l kafkaListener, kafka *server.Server, auth *authentication) {
	p.log.Info("serving Kafka clients", "listen", l.socket.Addr().String(),
		"advertised", net.JoinHostPort(l.AdvertisedHost, strconv.Itoa(l.AdvertisedPort)),
		"http", p.http.Addr().String(), "redis", backend.RedisAddress(p.cfg.Messages), "version", p.opt.Version,
		"listener", listenerLabel(l.Name), "tls", l.TLS.Enabled, "sasl", l.SASL.Names())
	if len(p.kafka) == 1 && l.AdvertisedHost == "localhost" && l.socket.Addr().(*net.TCPAddr).IP.IsUnspecified() {
		p.log.Info("clients on other machines or in containers cannot connect, " +
			"because the broker advertises localhost: set korvet.broker.advertised-host")
	}
	served := &server.Listener{
		Listener: l.socket, Name: l.Name,
		Mechanisms: auth.mechanisms(l.SASL), SubjectRules: auth.subjects, OnLogin: auth.logins.record,
	}
	if l.TLS.Enabled {
		served.TLS = p.certificates[l.Name].Config()
	}
	p.running.Go(func() {
		if err := kafka.Serve(served); !errors.Is(err, server.ErrServerClosed) && ctx.Err() == nil {
			p.fail(err)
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

// watchCertificates keeps the certificates current in the background, until ctx ends.
func (p *ports) watchCertificates(ctx context.Context) {
	for name, s := range p.certificates {
		p.running.Go(func() { p.reloadCertificate(ctx, listenerLabel(name), s) })
	}
}

// reloadCertificate follows a listener's TLS files until ctx ends.
func (p *ports) reloadCertificate(ctx context.Context, listener string, s *tlsconfig.Server) {
	for tick, failing := time.Tick(certificateCheckInterval), false; ; {
		changed, err := s.Reload()
		if changed {
			p.log.Info("reloaded the TLS files", "listener", listener, "expires", s.Leaf().NotAfter)
		} else if err != nil && !failing {
			p.log.Warn("cannot reload the TLS files: the previous ones stay in use", "listener", listener, "error", err)
		}
		failing = err != nil
		p.metrics.Logins.Certificate(listener, s.Leaf().NotAfter, failing)
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}
