package objstore

import (
	"context"
	"net"
	"net/http"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"gocloud.dev/blob"
)

// OnBucket returns a store that serves scheme://authority/ from a bucket.
func OnBucket(b *blob.Bucket, scheme, authority string) Store {
	return onBucket(b, scheme, authority, 0)
}

// WrapConnections makes an S3 store pass each connection that it opens through wrap.
func WrapConnections(s Store, wrap func(net.Conn) net.Conn) {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return wrap(conn), nil
	}

	b := s.(*bucket)
	b.client = s3.New(b.client.Options(), func(o *s3.Options) {
		client := o.HTTPClient.(*awshttp.BuildableClient)
		o.HTTPClient = client.WithTransportOptions(func(t *http.Transport) { t.DialContext = dial })
	})
}
