package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

// expectInit runs korvet init in the folder "here" of a home, and returns all that it prints.
func (h home) expectInit(line string, code int, want string) string {
	h.t.Helper()
	got, out, stderr := h.run(append([]string{"init", "--no-download", "--dir", "here"}, strings.Fields(line)...)...)
	if got != code || !strings.Contains(out+stderr, want) {
		h.t.Errorf("korvet init %s: exit code %d, want %d and %q:\n%s%s", line, got, code, want, out, stderr)
	}
	return out + stderr
}

func TestInitRefusesBadChoicesAndLeavesNothing(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	for line, want := range map[string]string{
		"":                                    "name one of laptop, server and cluster",
		"desktop":                             "none of laptop",
		"laptop --host a":                     "--host is not for",
		"laptop --keep-rows 1d":               "at least as long as records",
		"laptop --keep-records 6m":            "less than an hour",
		"server --host https://a:9092":        "without a scheme or port",
		"cluster --machines a,b,c":            "--store none",
		"cluster --machines a,b --store none": "not 2",
		"cluster --machines a,b,c --store none --keep-rows forever":  "needs tables",
		"cluster --machines a,b,c --store none --korvet.broker.id=1": "chooses korvet.broker.id itself",
		"server --from a": "no kind or settings",
	} {
		h.expectInit(line, exitUsage, want)
	}
	h.expectInit("server --host a --korvet.broker.prot=1", exitError, "korvet.broker.port")
	h.expectInit("--from missing", exitError, "not a machine's folder")

	if entries, _ := os.ReadDir(h.dir); len(entries) > 0 {
		t.Errorf("the failures have left %v", entries)
	}
}

func TestInitLeavesTheCurrentProfileAndSaysHowToGetPastIt(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	h.run("profile", "create", "production", "-b", "elsewhere.invalid:9092")

	h.expectInit("server --host a --profile production", exitError, "profile production exists")
	h.expectInit("server --host a", exitOK, "korvet topics create orders --profile a")
	h.expectInit("server --host b", exitError, "is not overwritten")
	h.expectInit("laptop --dir there", exitOK, "korvet produce trips -b localhost:9092")

	current, _ := os.ReadFile(filepath.Join(h.dir, ".config/korvet/profiles/current"))
	if string(current) != "production\n" {
		t.Errorf("the current profile is %q", current)
	}
}

func TestInitChecksTheBucket(t *testing.T) {
	t.Parallel()
	s3 := storetest.Start(t)
	h := newHome(t)
	h.vars = []string{"AWS_EC2_METADATA_DISABLED=true"}
	cluster := func(location, id, secret string) string {
		return "cluster --machines a,b,c --store " + location + " --s3-endpoint " + s3.Endpoint + " --s3-access-key-id " + id +
			" --korvet.storage.remote.s3.secret-access-key=" + secret
	}

	used := s3.Location() + "/used"
	shell, _ := startShell(t, "--korvet.storage.remote.path="+used, "--korvet.storage.remote.s3.endpoint="+s3.Endpoint,
		"--korvet.storage.remote.s3.path-style-access=true", "--korvet.storage.remote.s3.access-key-id="+storetest.AccessKeyID,
		"--korvet.storage.remote.s3.secret-access-key="+storetest.SecretAccessKey)
	shell.expect("", "topics create orders --table json", exitOK)

	h.expectInit(cluster(used, storetest.AccessKeyID, storetest.SecretAccessKey), exitError, "belongs to another installation")
	h.expectInit(cluster("s3://missing/korvet", storetest.AccessKeyID, storetest.SecretAccessKey), exitError, "create the bucket")
	out := h.expectInit(cluster(s3.Location()+"/new", storetest.ReaderKeyID, storetest.ReaderSecret), exitError, "may get, put, list")
	if strings.Contains(out, storetest.ReaderSecret) {
		t.Errorf("the output has the secret: %s", out)
	}
	h.expectInit(cluster(s3.Location()+"/new", storetest.AccessKeyID, storetest.SecretAccessKey), exitOK, "Wrote a/, admin/, b/, c/")
}
