package objstore

import (
	"context"
	"net/url"
	"strconv"
	"strings"
)

// Properties returns settings with at most one endpoint under the Iceberg property names that all engines support.
func (s S3) Properties(ctx context.Context) map[string]string {
	all := map[string]string{"client.region": s.EffectiveRegion(ctx), "s3.path-style-access": strconv.FormatBool(s.PathStyle)}

	endpoint, err := url.Parse(s.Endpoint)
	if err == nil && s.Endpoint != "" {
		endpoint.User = nil // An engine must not get a password this way.

		// One engine appends the bucket without a separator.
		all["s3.endpoint"] = strings.TrimRight(endpoint.String(), "/") + "/"
	}

	if encryptionTypes[s.Encryption] != "" {
		all["s3.sse.type"] = s.Encryption
	}
	if s.KMSKey != "" {
		all["s3.sse.key"] = s.KMSKey
	}

	if s.AccessKeyID != "" {
		all["s3.access-key-id"] = s.AccessKeyID
		all["s3.secret-access-key"] = s.SecretAccessKey
		all["s3.session-token"] = s.SessionToken // One engine ignores the keys unless a token is present.
	}
	return all
}

// S3FromProperties is the reverse of S3.Properties.
func S3FromProperties(all map[string]string) S3 {
	return S3{
		Region: all["client.region"], Endpoint: all["s3.endpoint"], PathStyle: all["s3.path-style-access"] == "true",
		Encryption: all["s3.sse.type"], KMSKey: all["s3.sse.key"],
		AccessKeyID: all["s3.access-key-id"], SecretAccessKey: all["s3.secret-access-key"], SessionToken: all["s3.session-token"],
	}
}
