package link

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"testing"
)

// choppedConn delivers its bytes in pieces that end anywhere within a record.
type choppedConn struct {
	net.Conn
	random *rand.Rand
}

func (c choppedConn) Read(p []byte) (int, error) {
	return c.Conn.Read(p[:1+c.random.IntN(len(p))])
}

func TestBatchedRecordsArriveWholeAndWithoutWaitingForMore(t *testing.T) {
	secret := secretOf(t, oldSecret)
	near, far := net.Pipe()
	defer near.Close()
	go func() {
		defer far.Close()
		if echo, err := Accept(t.Context(), far, secret); err == nil {
			_, _ = io.CopyBuffer(echo, echo, make([]byte, batchBytes))
		}
	}()
	c, err := handshake(t.Context(), tls.Client, choppedConn{near, rand.New(rand.NewPCG(1, 1))}, secret)
	if err != nil {
		t.Fatal(err)
	}

	largestRead := 0
	content := rand.NewChaCha8([32]byte{})
	buffer := make([]byte, batchBytes)
	for _, size := range []int{1, recordBytes, recordBytes + 1, 7, batchBytes, 3 << 20, 1} {
		sent := make([]byte, size)
		_, _ = content.Read(sent)
		go func() { _, _ = c.Write(sent) }()

		var got []byte
		for len(got) < size {
			n, err := c.Read(buffer)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, buffer[:n]...)
			largestRead = max(largestRead, n)
		}
		if !bytes.Equal(got, sent) {
			t.Fatalf("%d bytes came back changed", size)
		}
	}

	if largestRead <= recordBytes {
		t.Error("no read returned several records")
	}
	_ = far.Close()
	if _, err := c.Read(buffer); err == nil {
		t.Error("the end of the connection is not reported")
	}
}
