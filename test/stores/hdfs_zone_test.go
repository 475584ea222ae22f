package stores

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

// keyServer is a mock of Hadoop's KMS, which has the key "zone" and gives every file the same key.
type keyServer struct {
	hangs  atomic.Int32 // how many of the next requests to decrypt a key get no answer
	onHang atomic.Pointer[context.CancelFunc]
	isLong atomic.Bool // decrypted keys have 256 bits
}

func (k *keyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	type object = map[string]any
	const zeros = "AAAAAAAAAAAAAAAAAAAAAA" // 128 bits in base64
	_, _ = io.Copy(io.Discard, r.Body)     // After this, the request's context ends with its connection.

	var answer any = object{"name": "zone", "cipher": "AES/CTR/NoPadding", "length": 128, "created": time.Now().UnixMilli(), "versions": 1}
	switch r.URL.Query().Get("eek_op") {
	case "generate":
		key := object{"name": "zone", "versionName": "EEK", "material": zeros}
		answer = []object{{"versionName": "zone@0", "iv": zeros, "encryptedKeyVersion": key}}
	case "decrypt":
		if k.hangs.Add(-1) >= 0 {
			k.hang(r)
			return
		}
		answer = object{"material": zeros}
		if k.isLong.Load() {
			answer = object{"material": strings.Repeat("A", 43)}
		}
	}

	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer)
}

func (k *keyServer) hang(r *http.Request) {
	if cancel := k.onHang.Swap(nil); cancel != nil {
		(*cancel)()
	}
	<-r.Context().Done()
}

func TestHDFSKeyServerFaults(t *testing.T) {
	keys := &keyServer{}
	server := httptest.NewServer(keys)
	t.Cleanup(server.Close)
	address := server.Listener.Addr().String()
	c := startHDFS(t, 1, 1, "hadoop.security.key.provider.path=kms://http@"+address+"/kms")
	c.run(t, "crypto -createZone -keyName zone -path /korvet")
	r := hdfsRig{c, openHDFS(t, c.root, objstore.HDFS{Timeout: 2 * time.Second})}

	t.Run("a hung request is repeated", func(t *testing.T) {
		keys.hangs.Store(1)
		must(t, r.put(t, "/file", "content"))

		keys.hangs.Store(1)
		r.expect(t, "/file", "content")
	})
	t.Run("the error names the server", func(t *testing.T) {
		keys.hangs.Store(1)
		store := openHDFS(t, c.root, objstore.HDFS{Timeout: 2 * time.Second, Attempts: 1})
		expectText(t, fmt.Sprint(store.Put(t.Context(), c.root+"/other", strings.NewReader("content"))), address)
	})
	t.Run("a context ends the wait", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		keys.onHang.Store(&cancel)
		keys.hangs.Store(1)

		_, err := openHDFS(t, c.root, objstore.HDFS{Timeout: time.Hour}).Read(ctx, c.root+"/file")
		expectKind(t, err, context.Canceled)
	})
	t.Run("a key of 256 bits works", func(t *testing.T) {
		keys.isLong.Store(true)
		must(t, r.put(t, "/long", "content"))
		got, err := r.store.Read(t.Context(), r.root+"/long")
		must(t, err)
		expectText(t, string(got), "content")
	})
}
