package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// DuckDB installs DuckDB's shell, and returns the variables with which korvet sql finds it and its extensions. With
// -short it skips the test.
func DuckDB(t testing.TB) []string {
	t.Helper()
	if testing.Short() {
		t.Skip("needs DuckDB")
	}
	home := filepath.Join(install(t, "readers", "cli"), "cli")
	return []string{"HOME=" + home, "PATH=" + filepath.Join(home, "bin") + string(os.PathListSeparator) + os.Getenv("PATH")}
}

// InstalledDuckDB returns a value for korvet.sql.duckdb-dir, which the test must not change. With -short it skips the
// test.
func InstalledDuckDB(t testing.TB) string {
	t.Helper()
	if testing.Short() {
		t.Skip("needs DuckDB")
	}
	if dir := os.Getenv("KORVET_TEST_DUCKDB_DIR"); dir != "" {
		return dir
	}
	return filepath.Join(install(t, "readers", "cli"), "duckdb")
}

// IsDuckDBConflict reports whether a statement failed because another commit came first. DuckDB passes on the catalog's
// status, unless it has reloaded the table and found that it cannot apply the statement again.
func IsDuckDBConflict(output string) bool {
	return strings.Contains(output, "409") || strings.Contains(output, "conflicts with a concurrent commit")
}

// TPCGenerator installs a DuckDB that can generate the data and queries of TPC-H and TPC-DS, and returns its command.
func TPCGenerator(t testing.TB) string {
	t.Helper()
	return install(t, "tpch", "")
}
