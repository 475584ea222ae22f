package duckdb

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/query/install"
)

const (
	installAdvice = "install the tested version, " + install.Version + ", with 'pipx install --force duckdb-cli==" +
		install.Version + "' or from https://duckdb.org/install"

	inspectTimeout = 10 * time.Second
	// inspectQuery prints one line, which inspected finds among whatever ~/.duckdbrc prints.
	inspectQuery = `SELECT concat_ws(' ', 'korvet:', version(), (FROM pragma_platform()),
		string_agg(name, ' ' ORDER BY name)) AS found FROM (VALUES ('avro'), ('httpfs'), ('iceberg')) needed(name)
		WHERE name NOT IN (SELECT extension_name FROM duckdb_extensions() WHERE installed OR loaded)`
)

var inspected = regexp.MustCompile(`(?m)^korvet: (v\S+) (\w+)([a-z ]*)$`)

// Find returns the duckdb in PATH, which has its own extensions, or else the result of install.Find.
func Find(dir string) (install.Installation, error) {
	path, err := exec.LookPath("duckdb")
	if errors.Is(err, exec.ErrNotFound) {
		return install.Find(dir)
	}
	return install.Installation{Program: path}, err
}

// adviseOnInstallation says what to install after DuckDB has failed to attach the catalog. Looking only then keeps a
// second start of DuckDB out of every query that works.
func (s *Session) adviseOnInstallation() {
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.Program, "-list", "-c", inspectQuery)
	cmd.Env = s.Vars
	out, _ := cmd.Output() // Without an answer, DuckDB's first error has to do.
	found := inspected.FindStringSubmatch(string(out))
	if found == nil {
		return
	}

	version, platform := found[1], found[2]
	if missing := strings.Fields(found[3]); len(missing) > 0 {
		s.Warn(fmt.Sprintf(`DuckDB lacks extensions, which this command downloads: duckdb -c "INSTALL %s"`,
			strings.Join(missing, "; INSTALL ")))
		for _, name := range missing {
			s.Warn(fmt.Sprintf(`without internet access, copy https://extensions.duckdb.org/%s/%s/%s here, and run: `+
				`duckdb -c "INSTALL './%[3]s'"`, version, platform, name+".duckdb_extension.gz"))
		}
	}
	if version != "v"+install.Version {
		s.Warn("this is DuckDB " + version + "; if it keeps failing, " + installAdvice)
	}
}
