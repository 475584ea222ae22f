package hadoop

import (
	"context"
	"errors"
	"net"
	"net/http"
	"reflect"
)

// limitKeyRequests gives the requests to the key server of an encryption zone (KMS) the cluster's timeout, and lets
// them end with the session. After a timeout, the library asks the next key server.
//
// The library's HTTP client would wait forever, and no option reaches it. So it is found by its field's name.
func (s *Session) limitKeyRequests() error {
	field := reflect.ValueOf(s.Client).Elem().FieldByName("http")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*http.Client]() {
		return Final(errors.New("the HDFS library has no HTTP client for key servers"))
	}

	client := (*http.Client)(field.UnsafePointer())
	client.Timeout = s.cluster.timeout
	client.Transport = &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: s.sockets.dialKeyServer}
	return nil
}

func (s *sockets) dialKeyServer(_ context.Context, network, address string) (net.Conn, error) {
	conn, err := s.dial(network, address)
	if err != nil {
		return nil, err
	}
	return keyServerSocket{conn}, nil
}

// keyServerSocket has no deadline for reads. An HTTP client begins to read while its connection is still idle, so the
// deadline could pass just after the next request.
type keyServerSocket struct{ *socket }

func (c keyServerSocket) Read(p []byte) (int, error) { return c.Conn.Read(p) }
