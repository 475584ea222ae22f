package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/authority"
)

// ClientFix is the advice for a client that cannot connect to its bootstrap brokers.
const ClientFix = "make sure that a broker listens there, " +
	"and that --command-config or the --tls and --sasl flags match its listener"

const certificateNotice = 30 * 24 * time.Hour

// Listener is what is known about the Kafka listener behind an advertised address.
type Listener struct {
	Broker    int32
	ClusterID string
	Settings  string // the prefix of its settings
	TLS, SASL bool
	Public    bool // it binds more than loopback
}

func advertisedFix(settings string) string {
	return "set " + settings +
		"advertised-host and advertised-port to an address at which clients reach this broker, and open that port"
}

// Advertised connects, without credentials, to the address in Subject, which exactly one listener should advertise.
func (c Check) Advertised(ctx context.Context, listeners []Listener) []Finding {
	l, fix := listeners[0], advertisedFix(listeners[0].Settings)
	if len(listeners) > 1 {
		return []Finding{c.Fail(fmt.Sprintf("brokers %d and %d advertise the same address", l.Broker,
			listeners[1].Broker), fix)}
	}
	var peer tlsPeer
	clusterID, err := c.probeKafka(ctx, l, &peer)
	if err != nil && peer.certificate.Load() == nil { // that broker's settings may differ from ours
		l.TLS = !l.TLS
		if id, again := c.probeKafka(ctx, l, &peer); again == nil {
			clusterID, err = id, nil
		}
	}
	host, _, _ := net.SplitHostPort(c.Subject)
	finding := c.Pass(fmt.Sprintf("broker %d is reachable at its advertised address", l.Broker))
	switch {
	case err != nil && !peer.wantsCertificate.Load():
		finding = c.Fail(fmt.Sprintf("broker %d advertises this address, but does not respond there: %v",
			l.Broker, err), fix)
	case clusterID != "" && l.ClusterID != "" && clusterID != l.ClusterID:
		finding = c.Fail(fmt.Sprintf("broker %d advertises this address, but it belongs to another cluster, %s",
			l.Broker, clusterID), fix)
	case l.Public && config.IsLoopback(host):
		finding = c.Warn(fmt.Sprintf(
			"broker %d advertises a loopback address, so clients on other machines cannot use it", l.Broker),
			"set "+l.Settings+"advertised-host to the machine's name, or "+l.Settings+"host to 127.0.0.1 for local use")
	}
	if certificate := peer.certificate.Load(); certificate != nil {
		return []Finding{finding, c.certificate(certificate, host, l.Settings, time.Now())}
	}
	return []Finding{finding}
}

// probeKafka sends ApiVersions, which needs no login. It returns the cluster's id if that needs none either.
func (c Check) probeKafka(ctx context.Context, l Listener, peer *tlsPeer) (string, error) {
	options := []kgo.Opt{kgo.SeedBrokers(c.Subject), kgo.ClientID("korvet-doctor"), kgo.WithContext(ctx)}
	if l.TLS {
		options = append(options, kgo.DialTLSConfig(peer.config()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return "", err
	}
	defer client.Close()
	broker := client.SeedBrokers()[0]
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "korvet-doctor", "1" // a broker counts empty ones as a failure
	if _, err := broker.Request(ctx, req); err != nil || l.SASL {
		return "", err
	}
	if resp, err := readMetadata(ctx, broker); err == nil && resp.ClusterID != nil {
		return *resp.ClusterID, nil
	}
	return "", nil
}

func readMetadata(ctx context.Context, from kmsg.Requestor) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req.RequestWith(ctx, from)
}

// tlsPeer records what a server presents in a handshake.
type tlsPeer struct {
	certificate      atomic.Pointer[x509.Certificate]
	wantsCertificate atomic.Bool
}

// config accepts any certificate: only clients know which authorities they trust, and probes send no credentials.
func (p *tlsPeer) config() *tls.Config {
	return &tls.Config{
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			p.certificate.Store(s.PeerCertificates[0])
			return nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			p.wantsCertificate.Store(true)
			return &tls.Certificate{}, nil
		},
	}
}

func (c Check) certificate(leaf *x509.Certificate, host, settings string, now time.Time) Finding {
	fix, until := "put a new certificate for "+host+" in "+settings+"cert-file", leaf.NotAfter.Format(time.RFC3339)
	if authority.IsIssuer(leaf.Issuer) {
		fix = "run 'korvet certificates renew' where you ran 'korvet init'"
	}

	switch err := leaf.VerifyHostname(host); {
	case err != nil:
		return c.Fail("clients will reject its certificate: "+err.Error(),
			fix+", so that it has that name, or advertise a name that the certificate has")
	case now.After(leaf.NotAfter) || now.Before(leaf.NotBefore):
		return c.Fail("its certificate is valid only from "+leaf.NotBefore.Format(time.RFC3339)+" to "+until, fix)
	case leaf.NotAfter.Sub(now) < certificateNotice:
		return c.Warn("its certificate expires at "+until, fix)
	}
	return c.Pass("its certificate matches the address and is valid until " + until)
}

// Client connects to every broker that is advertised to a client, with that client's credentials.
func (c Check) Client(ctx context.Context, client *kgo.Client) []Finding {
	cluster, err := readMetadata(ctx, client)
	if err != nil {
		return []Finding{c.Fail("cannot list the brokers: "+err.Error(), ClientFix)}
	}
	var steps []Step
	for _, b := range cluster.Brokers {
		name := fmt.Sprintf("broker %d at %s", b.NodeID, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		steps = append(steps, func(ctx context.Context) []Finding {
			if _, err := readMetadata(ctx, client.Broker(int(b.NodeID))); err != nil {
				return []Finding{c.Fail(fmt.Sprintf("cannot connect to %s: %v", name, err),
					advertisedFix("korvet.broker."))}
			}
			return []Finding{c.Pass("connected to " + name)}
		})
	}
	return Run(ctx, steps...)
}

func (d diagnosis) brokers(ctx context.Context) (findings []Finding) {
	check := Check{Area: "broker"}
	brokers, identity, err := d.readBrokers(ctx)
	if err != nil {
		return []Finding{check.Warn("cannot read the list of brokers: "+err.Error(),
			"resolve the findings about Redis first")}
	}
	for _, n := range brokers.Silent {
		findings = append(findings, check.Warn(
			fmt.Sprintf("broker %d on %s has stopped sending heartbeats", n.ID, n.Host),
			"read its log and restart it, unless it was removed on purpose"))
	}
	if len(brokers.Live) == 0 {
		return append(findings, check.Warn("no broker is running in namespace "+d.Namespace+", so advertised "+
			"addresses and the built-in catalog were not checked",
			"start one with 'korvet server' or 'systemctl start korvet'"))
	}
	findings = append(findings, d.membersOnStandby(slices.Concat(brokers.Live, brokers.Silent))...)

	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	steps := append(d.kafkaSteps(brokers.Live, identity.Cluster), d.httpSteps(brokers.Live, identity)...)
	return append(findings, Run(ctx, steps...)...)
}

func (d diagnosis) readBrokers(ctx context.Context) (metadata.Brokers, endpoint.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()

	brokers, identity, err := direct.Brokers(ctx, d.Config)
	slices.SortFunc(brokers.Live, func(a, b metadata.Node) int { return cmp.Compare(a.ID, b.ID) })
	return brokers, identity, err
}

func (d diagnosis) kafkaSteps(nodes []metadata.Node, clusterID string) (steps []Step) {
	configured := d.Broker.Listeners()
	byAddress := map[string][]Listener{}
	for _, n := range nodes {
		endpoints := map[string]metadata.Endpoint{"": {Host: n.Host, Port: n.Port}}
		maps.Copy(endpoints, n.Listeners)
		for name, e := range endpoints {
			i := slices.IndexFunc(configured, func(l config.Listener) bool { return l.Name == name })
			l := configured[max(0, i)]
			address := net.JoinHostPort(strings.Trim(e.Host, "[]"), strconv.Itoa(int(e.Port)))
			byAddress[address] = append(byAddress[address], Listener{
				Broker: n.ID, ClusterID: clusterID, Settings: l.Group, TLS: l.TLS.Enabled, SASL: l.SASL.Enabled,
				Public: !config.IsLoopback(l.Host),
			})
		}
	}
	for _, address := range slices.Sorted(maps.Keys(byAddress)) {
		steps = append(steps, func(ctx context.Context) []Finding {
			return Check{Area: "broker", Subject: address}.Advertised(ctx, byAddress[address])
		})
	}
	return steps
}
