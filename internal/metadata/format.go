package metadata

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
)

const (
	// OldestFormat is the lowest storage format in which this version runs. A starting process raises a lower one.
	OldestFormat = 8
	// NewestFormat is the highest that it supports. A new installation records it in korvet:meta.
	NewestFormat = 9
)

// ErrNewerFormat means that the installation was upgraded beyond this version. The process must stop.
var ErrNewerFormat = errors.New("run the version that wrote it, or choose another korvet.namespace")

func checkFormat(namespace string, format int) error {
	if format > NewestFormat {
		return fmt.Errorf("check layout marker %s: its format %d is newer than %d, the latest supported: %w",
			metaKey(namespace), format, NewestFormat, ErrNewerFormat)
	}
	return nil
}

// installationWatcher follows korvet:meta from one heartbeat to the next.
type installationWatcher struct {
	conn      *conn
	opt       Options
	clusterID string

	format   atomic.Int32
	identity atomic.Value // string: the cluster id and generation at the last check
}

func newInstallationWatcher(conn *conn, clusterID string, opt Options) *installationWatcher {
	return &installationWatcher{conn: conn, opt: opt, clusterID: clusterID}
}

func (w *installationWatcher) currentFormat() int { return max(OldestFormat, int(w.format.Load())) }

// check reads the storage format. If the installation marker's cluster id or generation has changed, the client's
// redisconn.Guard decides whether to halt. If it does not, check restores an installation marker or a format upgrade
// that Redis has lost: brokers refuse to start on a namespace that has data but no installation marker.
func (w *installationWatcher) check(ctx context.Context) error {
	key := metaKey(w.opt.Namespace)
	ctx, cancel := context.WithTimeout(ctx, w.conn.timeout)
	defer cancel()
	read := w.conn.redis.B().Hmget().Key(key).Field("format", "cluster_id", "generation").Build()
	f, err := w.conn.redis.Do(ctx, read).AsStrSlice()
	if err != nil {
		return fmt.Errorf("read %s: %w: %w", key, ErrUnavailable, err)
	}
	if seen := strings.Join(f[1:], " "); w.identity.Load() != seen {
		if err := verify(ctx, w.conn.redis, key); err != nil {
			return err
		}
		w.identity.Store(seen)
	}
	format, _ := strconv.Atoi(f[0]) // an invalid format counts as 0
	if format < w.currentFormat() {
		_, err := w.conn.run(ctx, w.conn.scripts.layout, key,
			strconv.Itoa(w.currentFormat()), w.clusterID, w.opt.CreatedBy, "raise")
		if err != nil {
			return fmt.Errorf("restore layout marker: %w", err)
		}
	}
	if err := checkFormat(w.opt.Namespace, format); err != nil {
		return err
	}
	format = max(format, w.currentFormat())
	w.opt.Schema.SetFormat(format)
	w.format.Store(int32(format))
	return nil
}

// InstallationMarker is a namespace's korvet:meta in one Redis.
type InstallationMarker struct {
	Format    int
	ClusterID string
}

// ReadInstallationMarker fails unless the namespace holds an installation that this version supports.
func ReadInstallationMarker(ctx context.Context, client rueidis.Client, namespace string) (InstallationMarker, error) {
	fields, err := client.Do(ctx, client.B().Hgetall().Key(metaKey(namespace)).Build()).AsStrMap()
	if err != nil {
		return InstallationMarker{}, fmt.Errorf("read %s: %w", metaKey(namespace), err)
	}
	format, err := strconv.Atoi(fields["format"])
	if err != nil {
		return InstallationMarker{}, fmt.Errorf(
			"namespace %s of this Redis holds no korvet installation: use the brokers' settings", namespace)
	}
	return InstallationMarker{format, fields["cluster_id"]}, checkFormat(namespace, format)
}

// RaiseFormat sets an installation marker to a format, unless it has a higher one. It works even if Redis is full.
func RaiseFormat(ctx context.Context, client rueidis.Client, namespace, clusterID string, format int) error {
	args := []string{strconv.Itoa(format), clusterID, "korvet upgrade", "raise"}
	if err := newScripts().layout.Exec(ctx, client, []string{metaKey(namespace)}, args).Error(); err != nil {
		return fmt.Errorf("raise the format in %s: %w: %w", metaKey(namespace), ErrUnavailable, err)
	}
	return nil
}

// Brokers is the list of registered brokers at one moment.
type Brokers struct {
	Live, Silent []Node
	NowMs        int64                // Redis's time
	Safeguards   map[int32]Safeguards // by id, of the brokers that report them
}

// ReadBrokers lists the registered brokers. A broker without a heartbeat within stale counts as silent.
func ReadBrokers(ctx context.Context, client rueidis.Client, namespace string, stale time.Duration) (Brokers, error) {
	reply, err := newScripts().nodeList.Exec(ctx, client, []string{keyspace(namespace).nodes()}, nil).ToArray()
	if err != nil {
		return Brokers{}, fmt.Errorf("list brokers: %w: %w", ErrUnavailable, err)
	}
	b := Brokers{NowMs: integer(reply, 0), Safeguards: map[int32]Safeguards{}}
	for i := 1; i < len(reply); i++ {
		var entry registration
		if err := json.Unmarshal([]byte(text(reply, i)), &entry); err != nil {
			return Brokers{}, fmt.Errorf("decode broker: %w", err)
		}

		n := entry.Node
		if entry.Safeguards != nil {
			b.Safeguards[n.ID] = *entry.Safeguards
		}
		if b.NowMs-n.SeenMs <= stale.Milliseconds() {
			b.Live = append(b.Live, n)
		} else {
			b.Silent = append(b.Silent, n)
		}
	}
	return b, nil
}

// Supersede makes a silent broker stop if it ever sends another heartbeat, by raising the boot id in its entry.
func Supersede(ctx context.Context, client rueidis.Client, namespace string, n Node) (err error) {
	n.BootID, err = newID(timeOf(n.BootID)+1, rand.Reader, n.BootID)
	if err != nil {
		return err
	}
	entry, err := json.Marshal(n)
	if err == nil {
		args := []string{strconv.Itoa(int(n.ID)), n.BootID.String(), string(entry), "keep time"}
		err = newScripts().nodeHeartbeat.Exec(ctx, client, []string{keyspace(namespace).nodes()}, args).Error()
	}
	if err != nil {
		return fmt.Errorf("supersede broker %d: %w: %w", n.ID, ErrUnavailable, err)
	}
	return nil
}
