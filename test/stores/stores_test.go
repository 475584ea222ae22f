package stores

import (
	"encoding/base64"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const (
	keyID  = "korvet"
	secret = "korvet-secret"
)

// bucket is a running store. All machines have its keys in the variables that the SDKs read.
type bucket struct {
	location  string
	endpoints []string // of S3, one for each node
}

// eachStore runs a test on a new site for each store. Garage runs on three machines, and the others on a.
func eachStore(t *testing.T, test func(*testing.T, *site, bucket)) {
	for _, store := range []struct {
		name  string
		start func(*testing.T, *site) bucket
	}{{"garage", startGarage}, {"seaweedfs", startSeaweedFS}, {"minio", startMinIO}, {"azurite", startAzurite}} {
		t.Run(store.name, func(t *testing.T) {
			s := newSite(t)
			test(t, s, store.start(t, s))
		})
	}
}

// setEnv adds variables on all machines.
func (s *site) setEnv(variables ...string) {
	for _, m := range append(s.servers(), s.laptop) {
		m.env = append(m.env, variables...)
	}
}

func (s *site) useS3(id, secret string, endpoints ...string) bucket {
	s.setEnv("AWS_ACCESS_KEY_ID="+id, "AWS_SECRET_ACCESS_KEY="+secret, "AWS_REGION=us-east-1",
		"AWS_ENDPOINT_URL="+endpoints[0], "KORVET_STORAGE_REMOTE_S3_ENDPOINT="+endpoints[0],
		"KORVET_STORAGE_REMOTE_S3_PATH_STYLE_ACCESS=true")
	return bucket{"s3://lake", endpoints}
}

const createBucket = `curl -sS --fail-with-body -X PUT "$AWS_ENDPOINT_URL/lake" --aws-sigv4 aws:amz:us-east-1:s3 \
	-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'`

func startGarage(t *testing.T, s *site) bucket {
	s.setUpStore(t)
	key := strings.Fields(s.a.run(t, "cat store/writer.id store/writer.secret"))
	return s.useS3(key[0], key[1], "http://a:3900", "http://b:3900", "http://c:3900")
}

func startSeaweedFS(t *testing.T, s *site) bucket {
	s.install(t, "seaweedfs", "weed")
	b := s.useS3(keyID, secret, "http://a:8333") // the server takes its keys from the same variables

	// Its parts talk through sockets in /tmp, where they would meet those of another test run.
	s.a.start(t, `cp "$(command -v weed)" .
mount --bind . /tmp
cd /tmp
./weed server -dir=. -ip=a -volume.port=8081 -s3 \
	-master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=256 -volume.max=32`)
	s.a.await(t, createBucket)
	return b
}

func startMinIO(t *testing.T, s *site) bucket {
	s.install(t, "minio", "minio")
	b := s.useS3(keyID, secret, "http://a:9000")
	s.a.start(t, "env MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off MINIO_BROWSER=off "+
		"MINIO_ROOT_USER="+keyID+" MINIO_ROOT_PASSWORD="+secret+" minio server --quiet data")
	s.a.await(t, createBucket)
	return b
}

var azureKey = base64.StdEncoding.EncodeToString([]byte(secret))

// python returns the command that runs a program with PyIceberg and Azure's SDK.
func python(t *testing.T, program string) string {
	return "PYTHONPATH=" + harness.Store(t, "adlfs") + " " + harness.Python(t) + " -B - <<'END'\n" + program + "\nEND"
}

func startAzurite(t *testing.T, s *site) bucket {
	s.install(t, "azurite", "azurite-blob")
	s.setEnv(fmt.Sprintf("AZURE_STORAGE_CONNECTION_STRING=AccountName=%s;AccountKey=%s;BlobEndpoint=http://a:10000/%[1]s",
		keyID, azureKey))

	// The SDK asks for a newer version of the API than Azurite knows.
	s.a.start(t, "env AZURITE_ACCOUNTS="+keyID+":"+azureKey+" azurite-blob --blobHost 0.0.0.0 --silent "+
		"--disableTelemetry --disableProductStyleUrl --skipApiVersionCheck")
	s.a.await(t, "curl -s http://a:10000")
	s.a.run(t, python(t, `import os
from azure.storage.blob import BlobServiceClient
BlobServiceClient.from_connection_string(os.environ["AZURE_STORAGE_CONNECTION_STRING"]).create_container("lake")`))
	return bucket{location: "abfs://lake@" + keyID + ".dfs.core.windows.net"}
}

// contractTests is the test program of internal/objstore, which can run its tests on a given store.
type contractTests string

func buildContractTests(t *testing.T) contractTests {
	if testing.Short() {
		t.Skip("needs object stores")
	}

	program := filepath.Join(t.TempDir(), "objstore.test")
	out, err := exec.Command("go", "test", "-c", "-vet=off", "-o", program, "../../internal/objstore").CombinedOutput()
	if err != nil {
		t.Fatalf("compile the contract tests: %v\n%s", err, out)
	}
	return contractTests(program)
}

// The contract tests that use all nodes of a store, and those that use one.
var (
	acrossNodes = []string{"TestExactlyOneConcurrentWriterSucceeds", "TestEveryNodeShowsAWriteAtOnce"}
	onOneNode   = []string{
		"TestCheckAcceptsAWorkingStore", "TestCheckRefusesAMissingBucket", "TestObjectsAreReadAsTheyWereWritten",
		"TestListingsHaveAllObjects", "TestAClearedFolderLeavesNothing", "TestUnusualCharactersAreKept",
		"TestMissingObjectIsNotFound", "TestFailingBodyLeavesNoObject",
	}
)

func (c contractTests) run(t *testing.T, s *site, b bucket, names []string) {
	for _, name := range names {
		t.Run(strings.TrimPrefix(name, "Test"), func(t *testing.T) {
			out := s.laptop.run(t, fmt.Sprintf(
				"KORVET_TEST_STORE=%s KORVET_TEST_STORE_ENDPOINTS=%s %s -test.v -test.timeout=10m -test.run='^%s$/given'",
				b.location, strings.Join(b.endpoints, ","), c, name))
			if !strings.Contains(out, "--- PASS: "+name+"/given") {
				t.Errorf("the test did not use the store:\n%s", out)
			}
		})
	}
}

func TestStoresKeepTheContract(t *testing.T) {
	tests := buildContractTests(t)
	eachStore(t, func(t *testing.T, s *site, b bucket) {
		tests.run(t, s, b, onOneNode)
		tests.run(t, s, b, acrossNodes)
	})
}

func TestCommitsStayExclusiveWhileAGarageNodeFailsAndReturns(t *testing.T) {
	tests := buildContractTests(t)
	s := newSite(t)
	b := startGarage(t, s)

	powerOn := s.c.powerOff()
	tests.run(t, s, bucket{b.location, b.endpoints[:2]}, acrossNodes)

	powerOn()
	s.c.startGarage(t)
	tests.run(t, s, b, acrossNodes)
}

// A broker on b takes three times its Redis's memory. A consumer and a query then find every record.
func TestMainJob(t *testing.T) {
	eachStore(t, func(t *testing.T, s *site, b bucket) {
		s.setEnv(smallRedis, "KORVET_STORAGE_REMOTE_PATH="+b.location+"/tier")
		s.b.start(t, "korvet server --korvet.broker.advertised-host=b")
		s.b.awaitReady(t)

		job := s.newJob("events", s.b)
		s.b.run(t, "korvet topics create events --table json --partitions 6")
		produced := job.Produce(t, 3*redisMemory)
		consumed := job.Verify(t)
		t.Logf("produced at %.0f MB/s, consumed at %.0f MB/s", produced.MBPerSecond(), consumed.MBPerSecond())

		if len(b.endpoints) > 0 {
			s.laptop.checkTable(t, job)
		} else {
			s.laptop.checkTableOnAzurite(t, job)
		}
		s.b.await(t, "korvet doctor") // it reports an error while Redis is full
	})
}

// checkTableOnAzurite is checkTable with PyIceberg, because the tests' DuckDB has no extension for Azure.
func (m *machine) checkTableOnAzurite(t *testing.T, job *harness.Job) {
	got := m.run(t, python(t, fmt.Sprintf(`import os
from pyiceberg.catalog.rest import RestCatalog
store = {"adls.connection-string": os.environ["AZURE_STORAGE_CONNECTION_STRING"]}
catalog = RestCatalog("k", uri="http://b:8080/iceberg", **store)
n = catalog.load_table("korvet_live.%s").scan(selected_fields=("n",)).to_arrow()["n"].to_pylist()
print(len(n), len(set(n)), max(n) + 1)`, job.Topic)))

	if want := fmt.Sprintln(job.Records, job.Records, job.Records); got != want {
		t.Errorf("the query returned %s, want %s", got, want)
	}
}
