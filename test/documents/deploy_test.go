package documents

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/test/harness/program"
)

const deployDir = "../../deploy/"

func mustLoad(t *testing.T, sources config.Sources) *config.Config {
	t.Helper()
	c, _, err := config.Load(sources)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func tempFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file.yml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestThePackageListensOnLoopback(t *testing.T) {
	c := mustLoad(t, config.Sources{File: deployDir + "package/korvet.yml"})
	if c.Broker.Host != "127.0.0.1" || c.HTTP.Host != "127.0.0.1" {
		t.Errorf("Kafka on %s, HTTP on %s", c.Broker.Host, c.HTTP.Host)
	}
}

func TestComposeRestartsEveryServiceAndOverflows(t *testing.T) {
	var compose struct {
		Services map[string]struct {
			Restart     string
			Environment map[string]string
		}
	}
	if err := yaml.Unmarshal([]byte(read(t, deployDir+"compose.yml")), &compose); err != nil {
		t.Fatal(err)
	}
	for name, service := range compose.Services {
		if service.Restart != "unless-stopped" {
			t.Errorf("%s has the restart policy %q", name, service.Restart)
		}
	}

	var env []string
	for name, value := range compose.Services["korvet"].Environment {
		env = append(env, name+"="+value)
	}
	c := mustLoad(t, config.Sources{NoFile: true, Env: env})
	if c.Storage.Remote.Path != "s3://korvet/tables" || !c.Overflows() {
		t.Errorf("tables in %q, overflow %v", c.Storage.Remote.Path, c.Overflows())
	}
}

// Without the setting, a kernel that cannot confine a query leaves SQL off for a published port.
func TestComposeEnablesSQLOnlyForItsOwnMachine(t *testing.T) {
	var compose struct {
		Services map[string]struct {
			Ports       []string
			Environment map[string]string
		}
	}
	if err := yaml.Unmarshal([]byte(read(t, deployDir+"compose.yml")), &compose); err != nil {
		t.Fatal(err)
	}

	broker := compose.Services["korvet"]
	if enabled := broker.Environment["KORVET_SQL_ENABLED"]; enabled != "true" {
		t.Errorf("KORVET_SQL_ENABLED is %q", enabled)
	}
	for _, port := range broker.Ports {
		if !strings.HasPrefix(port, "127.0.0.1:") {
			t.Errorf("the port %s is open to other machines", port)
		}
	}
}

func TestAlertsAndDashboardUseExistingMetrics(t *testing.T) {
	reference := read(t, "../../docs/reference/metrics.md") // generated from the collectors
	for _, file := range []string{"alerts.yml", "dashboard.json"} {
		uses := regexp.MustCompile(`(korvet_\w+?)(_bucket|_count)?\b`).FindAllStringSubmatch(read(t, deployDir+"monitoring/"+file), -1)
		if len(uses) == 0 {
			t.Errorf("%s uses no metric", file)
		}
		for _, use := range uses {
			if !strings.Contains(reference, "| `"+use[1]+"` |") {
				t.Errorf("%s uses the unknown metric %s", file, use[0])
			}
		}
	}
}

func TestPromtoolAcceptsAlertsAndDashboardQueries(t *testing.T) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(read(t, deployDir+"monitoring/dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	queries := "groups:\n- name: dashboard\n  rules:\n"
	for i, panel := range dashboard.Panels {
		for k, target := range panel.Targets {
			queries += fmt.Sprintf("  - {record: panel%d_%d, expr: %q}\n", i, k, strings.ReplaceAll(target.Expr, "$__rate_interval", "1m"))
		}
	}
	program.Run(t, "promtool", "check", "rules", deployDir+"monitoring/alerts.yml", tempFile(t, queries))
	program.Run(t, "promtool", "test", "rules", deployDir+"monitoring/alerts_test.yml")
}
