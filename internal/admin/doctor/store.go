package doctor

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
)

// Store checks the object store at the location in Subject. The Store is nil if it could not be opened.
func (c Check) Store(ctx context.Context, options objstore.S3) (objstore.Store, []Finding) {
	location, err := url.Parse(c.Subject)
	local := err == nil && location.Scheme == "file"
	if local { // opening would create the directory, perhaps for the wrong user
		if _, err := os.Stat(location.Path); errors.Is(err, fs.ErrNotExist) {
			return nil, []Finding{c.Warn("the directory does not exist on this machine",
				"start a broker, which creates it, or correct korvet.storage.remote.path")}
		}
	}
	options = options.WithoutRetries()
	store, err := objstore.Open(ctx, c.Subject, options)
	if err != nil {
		return nil, []Finding{c.storeFailure(err)}
	}
	if err := objstore.Check(ctx, store, c.Subject); err != nil {
		return store, []Finding{c.storeFailure(err)}
	}
	if local { // Check has written a file
		return store, []Finding{c.Pass("this user can write to the directory")}
	}
	return store, c.probeStore(ctx, store, options)
}

func (c Check) probeStore(ctx context.Context, store objstore.Store, options objstore.S3) []Finding {
	folder := strings.TrimRight(c.Subject, "/") + "/korvet-doctor-" + rand.Text() + "/"
	probe, before := folder+"probe", time.Now()
	if err := store.Put(ctx, probe, strings.NewReader("probe")); err != nil {
		return []Finding{c.storeFailure(err)}
	}
	after := time.Now()
	var modified time.Time
	_, readErr := store.Read(ctx, probe)
	listErr := store.List(ctx, folder, func(o objstore.Object) error { modified = o.Modified; return nil })
	endpoints := checkEndpoints(ctx, options, probe)
	deleteErr := store.Delete(ctx, []string{probe})
	if deleteErr == nil && objstore.InHDFS(folder) { // The empty directory would stay.
		deleteErr = store.Clear(ctx, folder)
	}
	if err := errors.Join(readErr, listErr, deleteErr); err != nil {
		return append(endpoints, c.storeFailure(err))
	}
	if modified.IsZero() {
		return []Finding{c.Fail("a new object is missing from the listing", "use a store with consistent listings")}
	}
	return append(endpoints, c.Pass("an object was written, read, listed and deleted"), c.clock(modified, before, after))
}

func (c Check) storeFailure(err error) Finding {
	fix := "make sure that the store is running, and check korvet.storage.remote.path and, for S3, " +
		"korvet.storage.remote.s3.endpoint, region and path-style-access"
	switch {
	case errors.Is(err, objstore.ErrFull):
		fix = "free space or raise the quota"
	case strings.HasPrefix(c.Subject, "file:"):
		fix = "give the broker's user a writable directory in korvet.storage.remote.path, " +
			"and run this check as that user"
	case objstore.InHDFS(c.Subject):
		fix = "make sure that HDFS is running and that this user may write to the directory, and check " +
			"korvet.storage.remote.path, korvet.storage.remote.hdfs.* and Hadoop's settings"
	case errors.Is(err, objstore.ErrNoBucket):
		fix = "create the bucket, or correct korvet.storage.remote.path"
	case errors.Is(err, objstore.ErrDenied):
		fix = "use credentials (for S3, korvet.storage.remote.s3.access-key-id and secret-access-key) that may get, " +
			"put, list and delete objects and abort uploads"
	}
	return c.Fail(err.Error(), fix)
}

func (d diagnosis) store(ctx context.Context) []Finding {
	r := &d.Storage.Remote
	check := Check{Area: "store", Subject: r.Path}
	if r.Path == "" {
		return nil // see missingStore
	}
	limited, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	options := backend.StoreOptions(r)
	store, findings := check.Store(limited, options)
	findings = append(findings, check.singleEndpoint(options.Endpoints(), d.Redis.Peers.Addresses())...)
	if r.Catalog.Type == "korvet" {
		return findings
	}
	return append(findings, d.externalCatalog(ctx, store))
}

// missingStore checks for tiered topics if the settings name no store.
func (d diagnosis) missingStore(ctx context.Context) []Finding {
	if d.Storage.Remote.Path != "" {
		return nil
	}
	return d.connected(d.topicsWithoutStore)(ctx)
}

func (d diagnosis) topicsWithoutStore(ctx context.Context, client rueidis.Client) []Finding {
	check := Check{Area: "store"}
	topics, err := metadata.ReadTopics(ctx, client, d.Namespace)
	if err != nil {
		const fix = "resolve the findings about Redis first"
		return []Finding{check.Warn("cannot check whether a topic needs a store: "+err.Error(), fix)}
	}
	maps.DeleteFunc(topics, func(name string, t *metadata.Topic) bool {
		return !topicconfig.Tiered(t.Configs) || d.hides(name)
	})
	return []Finding{check.NoStore(slices.Sorted(maps.Keys(topics)))}
}

// externalCatalog asks for a table that does not exist, which needs a login but reads nothing from the store.
func (d diagnosis) externalCatalog(ctx context.Context, store objstore.Store) Finding {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	check := Check{Area: "catalog", Subject: d.Storage.Remote.Catalog.Type}
	// Opening a missing SQLite file would create it, perhaps for the wrong user.
	if source, ok := strings.CutPrefix(d.Storage.Remote.Catalog.URI, "sqlite://"); ok {
		file, _, _ := strings.Cut(source, "?")
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
			return check.Warn(file+" does not exist on this machine",
				"correct korvet.storage.remote.catalog.uri, unless the first tiered topic is still to be created")
		}
	}
	table, err := d.openCatalog(store)
	if err == nil {
		_, _, err = table(d.Namespace, fmt.Sprint("korvet_doctor_", time.Now().UnixNano())).Load(ctx)
	}
	if err != nil && !errors.Is(err, chain.ErrNoTable) {
		return check.Fail(err.Error(), "make sure that the catalog is running, and check "+
			"korvet.storage.remote.catalog.uri and the credentials in korvet.storage.remote.catalog.properties")
	}
	return check.Pass("the catalog responds")
}

func (d diagnosis) openCatalog(store objstore.Store) (func(namespace, name string) chain.Catalog, error) {
	if d.openTables != nil {
		return d.openTables.Settings.Catalog, nil
	}
	return backend.ExternalCatalog(d.Config, store)
}
