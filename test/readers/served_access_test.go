package readers_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

const servedPassword = "s3cret-enough"

// servedTable is what an engine holds during a query.
type servedTable struct {
	Location string `json:"metadata-location"`
	Config   map[string]string
}

// expectResponse sends a request, and returns the body unless the response has another status.
func expectResponse(t *testing.T, r *http.Request, status int) ([]byte, error) {
	response := must(http.DefaultClient.Do(r))(t)
	defer func() { _ = response.Body.Close() }()
	body := must(io.ReadAll(response.Body))(t)
	if response.StatusCode != status {
		return nil, fmt.Errorf("%s: got %s, want %d: %.300s", r.URL.Path, response.Status, status, body)
	}
	return body, nil
}

// loadServed loads a live table as a user, until the response has a status.
func loadServed(t *testing.T, b *harness.Broker, user, table string, status int) (loaded servedTable) {
	address := b.URL("/iceberg/served/v1/namespaces/korvet_live/tables/" + table)
	r := must(http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil))(t)
	r.SetBasicAuth(user, servedPassword)
	eventually(t, func() error {
		body, err := expectResponse(t, r, status)
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &loaded)
	})
	return loaded
}

// read requests the table's metadata file, and returns an error unless the response has a status.
func (s servedTable) read(t *testing.T, b *harness.Broker, status int) error {
	address := b.URL(strings.TrimPrefix(s.Location, "s3:/"))
	r := must(http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil))(t)
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	keys := aws.Credentials{AccessKeyID: s.Config["s3.access-key-id"], SecretAccessKey: s.Config["s3.secret-access-key"]}
	if err := v4.NewSigner().SignHTTP(t.Context(), keys, r, "UNSIGNED-PAYLOAD", "s3", "any", time.Now()); err != nil {
		return err
	}

	_, err := expectResponse(t, r, status)
	return err
}

func TestKeysOfAServedTableFollowTheUsersRights(t *testing.T) {
	t.Parallel()
	t.Run("directory", func(t *testing.T) { checkServedRights(t, "--korvet.storage.remote.path=file://"+t.TempDir()) })
	t.Run("bucket", func(t *testing.T) {
		server := storetest.Start(t)
		checkServedRights(t, append(harness.S3Settings(server, ""), "--korvet.storage.remote.path="+server.Location()+"/tier")...)
	})
}

func checkServedRights(t *testing.T, store ...string) {
	redis := redistest.Start(t)
	for _, user := range []string{"admin", "ann", "bob", "eve"} {
		harness.CreateUser(t, redis, user, servedPassword)
	}
	settings := slices.Concat(store, []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled",
		"--korvet.broker.super-users=User:admin", "--korvet.console.enabled=false",
	})
	first := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: settings})
	s := newShell(t, first)
	login := []string{"--sasl-username=admin", "--sasl-password-file=" + securitytest.WriteFile(t, servedPassword)}
	admin := func(command string) { s.run("", slices.Concat(strings.Fields(command), login)...) }
	s.fill(login...)
	admin("topics create salaries --table json")

	held := map[string]servedTable{}
	for _, user := range []string{"ann", "bob", "eve"} {
		admin("acls add --allow-principal User:" + user + " --operation read --topic Trips")
		held[user] = loadServed(t, first, user, "trips", http.StatusOK)
	}

	ann := []string{"--sasl-username=ann", login[1]}
	s.expectTrips(ann...)
	s.expectFailure(1, "salaries", append([]string{"sql", "FROM salaries"}, ann...)...)

	other := loadServed(t, first, "admin", "salaries", http.StatusOK)
	loadServed(t, first, "ann", "salaries", http.StatusNotFound)
	other.Config = held["ann"].Config
	if err := other.read(t, first, http.StatusForbidden); err != nil {
		t.Errorf("with the keys of another table: %v", err)
	}

	first.Restart()
	second := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: append(settings, "--korvet.broker.id=2")})
	for user, revoke := range map[string]string{
		"ann": "acls remove --allow-principal User:ann --operation read --topic Trips",
		"bob": "users delete bob",
		"eve": "users set-password eve --password-file " + securitytest.WriteFile(t, "another-s3cret"),
	} {
		for _, b := range []*harness.Broker{first, second} {
			if err := held[user].read(t, b, http.StatusOK); err != nil {
				t.Errorf("before %q: %v", revoke, err)
			}
		}
		admin(revoke)
		eventually(t, func() error { return held[user].read(t, second, http.StatusForbidden) })
	}
}
