package stores

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

// hadoopSettings returns a directory with settings, which are given as name=value.
func hadoopSettings(t *testing.T, settings ...string) string {
	text := "<configuration>"
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		text += "<property><name>" + name + "</name><value>" + value + "</value></property>"
	}

	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "hdfs-site.xml"), []byte(text+"</configuration>"), 0o600))
	return dir
}

func (c *miniCluster) address() string {
	u, _ := url.Parse(c.root)
	return u.Host
}

// intercept returns the address of a proxy to the name node. It calls hook before it passes the nth request on that
// holds a text.
func (c *miniCluster) intercept(t *testing.T, text string, nth int32, hook func(client net.Conn)) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	var seen atomic.Int32
	relay := func(client net.Conn) {
		server, err := net.Dial("tcp", c.address())
		if err != nil {
			client.Close()
			return
		}
		context.AfterFunc(t.Context(), func() { server.Close() })
		go io.Copy(client, server)

		request := make([]byte, 64<<10)
		for {
			n, err := client.Read(request)
			if err != nil {
				return
			}
			if bytes.Contains(request[:n], []byte(text)) && seen.Add(1) == nth {
				hook(client)
			}
			server.Write(request[:n])
		}
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client)
		}
	}()
	return listener.Addr().String()
}

func expectKind(t *testing.T, err, kind error) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Errorf("got %v, want %v", err, kind)
	}
}

// hdfsRig is a store on a cluster. Its methods take names below /korvet.
type hdfsRig struct {
	*miniCluster
	store objstore.Store
}

func (r hdfsRig) put(t *testing.T, name, content string) error {
	return r.store.Put(t.Context(), r.root+name, strings.NewReader(content))
}

func (r hdfsRig) expect(t *testing.T, name, content string) {
	t.Helper()
	got, err := r.store.Read(t.Context(), r.root+name)
	if err != nil || string(got) != content {
		t.Errorf("%s holds %q, want %q; error %v", name, got, content, err)
	}
}

func TestHDFSFaults(t *testing.T) {
	c := startHDFS(t, 1, 3, "dfs.namenode.fs-limits.max-directory-items=30")
	r := hdfsRig{c, openHDFS(t, c.root, objstore.HDFS{})}

	t.Run("a late rename replaces nothing", r.lateRename)
	t.Run("a lost response leaves the writer's own file", r.lostResponse)
	t.Run("a hung name node is passed over", r.hungNameNode)
	t.Run("a context ends a wait for a hung node", r.hungCluster)
	t.Run("refusals have their kind", r.refusals)
	t.Run("leftovers are hidden and found", r.leftovers)
	t.Run("writes go on without one of three data nodes", r.deadDataNode)
}

// An exclusive write renames twice: to its claim, and to its target.
func (r hdfsRig) lateRename(t *testing.T) {
	for nth := int32(1); nth <= 2; nth++ {
		name := fmt.Sprint("/late/", nth)
		slow := "hdfs://" + r.intercept(t, "rename2", nth, func(net.Conn) {
			expectKind(t, r.store.PutIfAbsent(t.Context(), r.root+name, []byte("winner")), nil)
		}) + "/korvet"

		expectKind(t, openHDFS(t, slow, objstore.HDFS{}).PutIfAbsent(t.Context(), slow+name, []byte("late")), objstore.ErrExists)
		r.expect(t, name, "winner")
	}
	r.expectLeftovers(t, "/late/", objstore.Leftovers{})
}

func (r hdfsRig) lostResponse(t *testing.T) {
	for nth := int32(1); nth <= 2; nth++ {
		name := fmt.Sprint("/lost/", nth)
		cut := "hdfs://" + r.intercept(t, "rename2", nth, func(client net.Conn) { client.Close() }) + "/korvet"

		err := openHDFS(t, cut, objstore.HDFS{}).PutIfAbsent(t.Context(), cut+name, []byte("own"))
		if err != nil {
			expectKind(t, err, objstore.ErrExists)
		}
		r.expect(t, name, "own")
	}
}

func (r hdfsRig) hungNameNode(t *testing.T) {
	hung := r.intercept(t, "hrpc", 1, func(net.Conn) { <-t.Context().Done() })
	dir := hadoopSettings(t, "dfs.nameservices=lake", "dfs.ha.namenodes.lake=a,b",
		"dfs.namenode.rpc-address.lake.a="+hung, "dfs.namenode.rpc-address.lake.b="+r.address())

	const root = "hdfs://lake/korvet"
	must(t, objstore.Check(t.Context(), openHDFS(t, root, objstore.HDFS{ConfDir: dir, Timeout: time.Hour}), root))
}

func (r hdfsRig) hungCluster(t *testing.T) {
	const size = 16 << 20
	must(t, r.put(t, "/large", strings.Repeat("x", size)))
	patient := openHDFS(t, r.root, objstore.HDFS{Timeout: time.Hour})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	body, err := patient.OpenRange(ctx, r.root+"/large", 0, size)
	must(t, err)
	defer body.Close()
	_, err = body.Read(make([]byte, 1))
	must(t, err)

	must(t, r.process.Signal(syscall.SIGSTOP))
	defer r.process.Signal(syscall.SIGCONT)
	time.AfterFunc(time.Second, cancel)
	if _, err := io.ReadAll(body); err == nil {
		t.Error("a stopped data node has sent the whole file")
	}

	limited, stop := context.WithTimeout(t.Context(), time.Second)
	defer stop()
	expectKind(t, r.store.PutIfAbsent(limited, r.root+"/hung", nil), context.DeadlineExceeded)
}

func (r hdfsRig) refusals(t *testing.T) {
	for _, name := range []string{"/quota/x", "/names/x", "/locked/x", "/coded/x"} {
		must(t, r.put(t, name, "x"))
	}
	r.run(t, "dfsadmin -setSpaceQuota 1k /korvet/quota", "dfsadmin -setQuota 2 /korvet/names", "dfs -chmod 555 /korvet/locked",
		"ec -enablePolicy -policy XOR-2-1-1024k", "ec -setPolicy -policy XOR-2-1-1024k -path /korvet/coded")

	expectKind(t, r.put(t, "/quota/y", "y"), objstore.ErrFull)
	expectKind(t, r.put(t, "/names/y", "y"), objstore.ErrFull)
	r.expectLeftovers(t, "/quota/", objstore.Leftovers{})
	expectKind(t, r.put(t, "/locked/y", "y"), objstore.ErrDenied)
	expectKind(t, r.store.Delete(t.Context(), []string{r.root + "/locked/x"}), objstore.ErrUndeletable)
	expectKind(t, objstore.Check(t.Context(), openHDFS(t, r.root+"/coded", objstore.HDFS{}), ""), objstore.ErrUnsuitable)
	expectText(t, fmt.Sprint(r.put(t, "/a:b", "x")), "colon")

	for n := range 30 {
		must(t, r.put(t, fmt.Sprint("/crowded/", n), ""))
	}
	expectKind(t, r.put(t, "/crowded/x", ""), objstore.ErrFull)

	r.run(t, "dfsadmin -safemode enter")
	defer r.run(t, "dfsadmin -safemode leave")
	r.expect(t, "/quota/x", "x")
	err := objstore.Check(t.Context(), r.store, r.root)
	expectText(t, fmt.Sprint(err), "safe mode")
	if objstore.Unusable(err) {
		t.Error("safe mode would keep a broker from starting")
	}
}

func (r hdfsRig) expectLeftovers(t *testing.T, folder string, want objstore.Leftovers) {
	t.Helper()
	now := time.Now()
	got, err := objstore.FindLeftovers(t.Context(), r.store, r.root+folder, objstore.Period{WrittenBefore: now, DeletedBy: now})
	if err != nil || got != want {
		t.Errorf("%s has %+v, want %+v; error %v", folder, got, want, err)
	}
}

func (r hdfsRig) leftovers(t *testing.T) {
	must(t, r.put(t, "/left/t/.unfinished-new", "x"))
	must(t, r.put(t, "/left/t/.unfinished-old/x", "x"))
	r.run(t, "dfs -touch -m -t 20200101:000000 /korvet/left/t/.unfinished-old",
		"dfsadmin -allowSnapshot /korvet/left", "dfs -createSnapshot /korvet/left")
	r.expectLeftovers(t, "/left/t/", objstore.Leftovers{Unfinished: 2, Snapshots: 1})

	must(t, objstore.DeleteListed(t.Context(), r.store, r.root+"/left/", func(objstore.Object) bool { return true }))
	r.expectLeftovers(t, "/left/t/", objstore.Leftovers{Unfinished: 1, Snapshots: 1})

	must(t, objstore.RemoveUnfinished(t.Context(), r.store, r.root+"/left/"))
	r.expectLeftovers(t, "/left/t/", objstore.Leftovers{Snapshots: 1})
}

func (r hdfsRig) deadDataNode(t *testing.T) {
	must(t, r.put(t, "/dead/before", "x"))
	r.run(t, "stop-data-node")

	for n := range 10 {
		name := fmt.Sprint("/dead/", n)
		must(t, r.put(t, name, name))
		r.expect(t, name, name)
		r.expect(t, "/dead/before", "x")
	}
	must(t, r.put(t, "/dead/large", strings.Repeat("x", 30<<20)))
	expectText(t, r.run(t, "dfs -stat %r,%b /korvet/dead/large"), fmt.Sprint("3,", 30<<20))
}

// As in a commit, a writer reads the file to learn who has won. All must see the same winner.
func TestHDFSCommitsStayExclusiveDuringFailovers(t *testing.T) {
	c := startHDFS(t, 2, 1)
	store := openHDFS(t, c.root, objstore.HDFS{Attempts: 20})
	var winners sync.Map
	commit := func(name, own string) {
		if t.Failed() {
			return
		}

		err := store.PutIfAbsent(t.Context(), name, []byte(own))
		winner := []byte(own)
		if errors.Is(err, objstore.ErrExists) {
			winner, err = store.Read(t.Context(), name)
		}
		first, _ := winners.LoadOrStore(name, string(winner))
		if err != nil || first != string(winner) {
			t.Errorf("%s was won by %q and by %q; error %v", name, first, winner, err)
		}
	}

	for round := range 6 {
		var writers, begun sync.WaitGroup
		begun.Add(4)
		for writer := range 4 {
			writers.Go(func() {
				for version := range 15 {
					commit(fmt.Sprintf("%s/%d/v%d", c.root, round, version), fmt.Sprint("writer ", writer))
					if version == round {
						begun.Done()
					}
				}
			})
		}
		begun.Wait()
		c.run(t, fmt.Sprint("stand-by ", round%2), fmt.Sprint("activate ", 1-round%2))
		writers.Wait()
	}
}
