package upgrade

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestTheFilesOfTheLastReleasesInitKeepWorking(t *testing.T) {
	hosts := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}
	for profile, args := range map[string][]string{
		"laptop":  nil,
		"server":  {"--host", hosts[0], "--profile", "none"},
		"cluster": {"--machines", strings.Join(hosts, ","), "--store", "none", "--profile", "none"},
	} {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			release, dir := harness.Release(t, harness.LastRelease), t.TempDir()
			mustRun(t, release, slices.Concat([]string{"init", profile, "--no-download", "--yes", "--dir", dir}, args)...)

			folders, options := []string{dir}, harness.Options{Own: true, Binary: release}
			var login []string
			if profile != "laptop" {
				options.HTTPS, login = initAdmin(t, dir)
			}
			if profile == "cluster" { // on one address, which the first machine's certificate names
				folders = []string{filepath.Join(dir, hosts[0]), filepath.Join(dir, hosts[1]), filepath.Join(dir, hosts[2])}
				options.Args = []string{
					"--korvet.peers=" + strings.Join(harness.NewPeers(t, len(hosts)).Addresses, ","),
					"--korvet.broker.cert-file=" + filepath.Join(folders[0], "tls", "broker.pem"),
					"--korvet.broker.key-file=" + filepath.Join(folders[0], "tls", "broker.key"),
				}
			}
			brokers := startInitialized(t, options, folders)
			login = append(login, "-b", brokers[0].Addr)

			records := filepath.Join(t.TempDir(), "records")
			if err := os.WriteFile(records, []byte(`{"total":7}`+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			produce := append([]string{"produce", "orders", "--file", records}, login...)
			mustRun(t, release, append([]string{"topics", "create", "orders"}, login...)...)
			mustRun(t, release, produce...)

			for _, b := range brokers {
				b.Stop()
				b.Upgrade()
			}
			harness.Command(t, produce...)
			got := harness.Command(t, append([]string{"consume", "orders", "--exit-at-end"}, login...)...)
			if want := strings.Repeat(`{"total":7}`+"\n", 2); got != want {
				t.Errorf("consumed %q, want %q", got, want)
			}
		})
	}
}

// startInitialized starts a broker from each folder's korvet.yml, on free ports.
func startInitialized(t *testing.T, o harness.Options, folders []string) (brokers []*harness.Broker) {
	shared := o.Args
	for _, folder := range folders {
		o.DataDir = filepath.Join(folder, "data")
		o.Args = append([]string{"--config", filepath.Join(folder, "korvet.yml"), "--korvet.postgres.port=0"}, shared...)
		b := harness.Prepare(t, o)
		b.Launch()
		brokers = append(brokers, b)
	}
	for _, b := range brokers {
		b.AwaitReady()
	}
	return brokers
}

// initAdmin returns what the administrator of an initialized folder connects with: TLS settings, and a command's flags.
func initAdmin(t *testing.T, dir string) (*tls.Config, []string) {
	ca := filepath.Join(dir, "admin", "ca.pem")
	certificate, err := os.ReadFile(ca)
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(certificate) {
		t.Fatalf("%s has no certificate: %v", ca, err)
	}
	return &tls.Config{RootCAs: roots}, []string{
		"--tls-ca-file", ca, "--sasl-username", "admin", "--sasl-password-file", filepath.Join(dir, "admin", "password"),
	}
}
