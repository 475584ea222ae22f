package faults

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/test/harness"
)

// registerTimeout bounds one attempt to write an entry.
const registerTimeout = 3 * time.Second

// register is a workload that adds numbered entries of metadata, each until it is acknowledged.
type register struct {
	name string
	// write returns the value that entry n has from now on.
	write func(ctx context.Context, n int) (value int, err error)
	// read returns the values of the first entries, as a broker has them.
	read func(ctx context.Context, broker, entries int) (map[int]int, error)
	stop func()

	mu      sync.Mutex
	values  []int // acknowledged
	lastErr error
}

func (s *soak) startRegister(r *register) *register {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(max(s.pace.interval, 500*time.Millisecond)) {
			r.add(ctx)
		}
	})
	r.stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(r.stop)
	s.watches = append(s.watches, r.watch)
	return r
}

func (r *register) add(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	value, err := r.write(ctx, len(r.values)) // no other goroutine changes them
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastErr = err
	if err == nil {
		r.values = append(r.values, value)
	}
}

// watch waits for two acknowledgements, since the first may be for a write that came before this call.
func (r *register) watch() func() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	want := len(r.values) + 2
	return func() []string {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.values) >= want {
			return nil
		}
		return []string{fmt.Sprintf("%s (%v)", r.name, r.lastErr)}
	}
}

// checkRegister requires every broker to have every acknowledged entry.
func (s *soak) checkRegister(r *register) {
	r.stop()
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	for id := range s.Brokers {
		eventually(s.t, fmt.Sprintf("the %d %s on broker %d", len(r.values), r.name, id), func() error {
			stored, err := r.read(ctx, id, len(r.values))
			if err != nil {
				return err
			}
			for n, want := range r.values {
				if stored[n] != want {
					return fmt.Errorf("wrong entry: number %d has the value %d, and %d was acknowledged", n, stored[n], want)
				}
			}
			return nil
		})
	}
}

// startSchemas registers a schema for each entry, under a subject of its own. Its value is the schema's id. The client
// stays with a broker until a request fails.
func (s *soak) startSchemas() *register {
	type schema struct {
		ID     int    `json:"id,omitempty"`
		Schema string `json:"schema"`
	}
	text := func(n int) string { return fmt.Sprintf(`{"type":"fixed","name":"entry","size":%d}`, n+1) }
	current := 0
	write := func(ctx context.Context, n int) (int, error) {
		var registered schema
		path := fmt.Sprintf("/subjects/entry-%d/versions", n)
		err := callRegistry(ctx, s.Brokers[current], http.MethodPost, path, schema{Schema: text(n)}, &registered)
		if err != nil {
			current = (current + 1) % len(s.Brokers)
		}
		return registered.ID, err
	}
	read := func(ctx context.Context, broker, entries int) (map[int]int, error) {
		ids := map[int]int{}
		for n := range entries {
			var stored schema
			path := fmt.Sprintf("/subjects/entry-%d/versions/1", n)
			if err := callRegistry(ctx, s.Brokers[broker], http.MethodGet, path, nil, &stored); err != nil {
				return nil, err
			}
			if stored.Schema != text(n) {
				return nil, fmt.Errorf("wrong schema: %s is %s", path, stored.Schema)
			}
			ids[n] = stored.ID
		}
		return ids, nil
	}
	return s.startRegister(&register{name: "schemas", write: write, read: read})
}

func callRegistry(ctx context.Context, b *harness.Broker, method, path string, request, response any) error {
	var body bytes.Buffer
	if request != nil {
		if err := json.NewEncoder(&body).Encode(request); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, b.URL(path), &body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := b.HTTPClient().Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %s", resp.Status, path, bytes.TrimSpace(content))
	}
	return json.Unmarshal(content, response)
}

// eachBroker returns a connection to each broker, by id.
func (s *soak) eachBroker() (brokers []*kgo.Broker) {
	for _, seed := range s.Seeds() {
		brokers = append(brokers, s.connectTo(seed))
	}
	return brokers
}

func (s *soak) connectTo(address string) *kgo.Broker {
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	s.must(err)
	s.t.Cleanup(client.Close)
	return client.SeedBrokers()[0]
}

// startUsers creates a user for each entry. Its value is the number of iterations of the password's hash.
func (s *soak) startUsers() *register {
	brokers := s.eachBroker()
	current := 0
	write := func(ctx context.Context, n int) (int, error) {
		user := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: fmt.Sprint("user-", n), Mechanism: int8(kadm.ScramSha256), Iterations: int32(4096 + n%4096),
			Salt: []byte("the salt of a user"), SaltedPassword: make([]byte, 32),
		}
		request := kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{user}}
		response, err := request.RequestWith(ctx, brokers[current])
		if err == nil {
			err = kerr.ErrorForCode(response.Results[0].ErrorCode)
		}
		if err != nil {
			current = (current + 1) % len(brokers)
		}
		return int(user.Iterations), err
	}
	read := func(ctx context.Context, broker, _ int) (map[int]int, error) {
		response, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, brokers[broker])
		if err != nil {
			return nil, err
		}
		iterations := map[int]int{}
		for _, user := range response.Results {
			var n int
			if _, err := fmt.Sscanf(user.User, "user-%d", &n); err != nil {
				return nil, fmt.Errorf("unknown user: %s", user.User)
			}
			for _, credential := range user.CredentialInfos {
				iterations[n] = int(credential.Iterations)
			}
		}
		return iterations, kerr.ErrorForCode(response.ErrorCode)
	}
	return s.startRegister(&register{name: "users", write: write, read: read})
}
