package backend

import (
	"context"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/extcatalog"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// RemotePathSetting is the setting that messages about the remote tier's location refer to.
const RemotePathSetting = "korvet.storage.remote.path"

// OpenStore opens the object store of the remote tier. The settings that it returns include any external catalog.
func OpenStore(ctx context.Context, c *config.Config) (remote.Settings, objstore.Store, error) {
	settings := RemoteSettings(c)
	store, err := objstore.Open(ctx, settings.Path, settings.S3)
	if err != nil {
		return settings, nil, fmt.Errorf("%s=%s: %w", RemotePathSetting, settings.Path, err)
	}

	settings.Catalog, err = ExternalCatalog(c, store)
	return settings, store, err
}

// StoreOptions converts the settings for access to a store.
func StoreOptions(r *config.Remote) objstore.S3 {
	c := &r.S3
	return objstore.S3{
		Region: c.Region, Endpoint: c.Endpoint, PathStyle: c.PathStyle, AccessKeyID: c.AccessKeyID,
		SecretAccessKey: c.SecretAccessKey, Encryption: c.Encryption, KMSKey: c.KMSKey,
		Timeout: c.Timeout, Attempts: c.Attempts,
		HDFS: objstore.HDFS{ConfDir: r.HDFS.ConfDir, Keytab: r.HDFS.Keytab, Principal: r.HDFS.Principal, Timeout: r.HDFS.Timeout},
	}
}

// RemoteSettings converts the settings of the remote tier.
func RemoteSettings(c *config.Config) remote.Settings {
	return remote.Settings{
		Path: c.Storage.Remote.Path, Namespace: c.Namespace, S3: StoreOptions(&c.Storage.Remote),
		MetadataCache: int64(c.Storage.Remote.Metadata),
	}
}

// ExternalCatalog returns the lookup of tables in the external catalog, or nil if none is configured. It sends no
// request.
func ExternalCatalog(c *config.Config, objects objstore.Store) (func(namespace, name string) chain.Catalog, error) {
	k := &c.Storage.Remote.Catalog
	if k.Type == "korvet" {
		return nil, nil
	}
	s := extcatalog.Settings{Type: k.Type, URI: k.URI, Timeout: k.Timeout, Properties: map[string]string{}}
	for part := range strings.SplitSeq(k.Properties, ",") {
		if name, value, ok := strings.Cut(part, "="); ok {
			s.Properties[strings.TrimSpace(name)] = value
		}
	}
	catalog, err := extcatalog.Open(s, objects)
	if err != nil {
		return nil, err
	}
	return catalog.Table, nil
}
