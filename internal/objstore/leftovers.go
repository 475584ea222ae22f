package objstore

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// Leftovers counts what a store keeps in a folder although listings do not show it.
type Leftovers struct {
	Versions   int // of objects that were deleted or replaced
	Unfinished int // uploads
	Snapshots  int // of HDFS that hold the folder
}

// ErrLeftoversUnknown means that korvet cannot ask a kind of store for its leftovers.
var ErrLeftoversUnknown = errors.New("korvet cannot list old or soft-deleted objects in this kind of store")

// Period selects leftovers by the store's clock.
type Period struct {
	WrittenBefore time.Time
	DeletedBy     time.Time // objects that were deleted later do not count; zero for no limit
}

type leftoverFinder interface {
	leftovers(ctx context.Context, folder string, period Period) (Leftovers, error)
}

type unfinishedRemover interface {
	removeUnfinished(ctx context.Context, folder string) error
}

// FindLeftovers counts those of a period. The store must come from Open.
func FindLeftovers(ctx context.Context, s Store, folder string, period Period) (Leftovers, error) {
	switch s := s.(type) {
	case files:
		names, err := unfinishedFiles(folder, period.WrittenBefore)
		return Leftovers{Unfinished: len(names)}, err
	case leftoverFinder:
		return s.leftovers(ctx, folder, period)
	}
	return Leftovers{}, ErrLeftoversUnknown
}

// RemoveUnfinished deletes what killed writers have left in a folder of a directory or of HDFS, which nobody may be
// writing to. It does nothing in a bucket. The store must come from Open.
func RemoveUnfinished(ctx context.Context, s Store, folder string) error {
	if hdfs, ok := s.(unfinishedRemover); ok {
		return hdfs.removeUnfinished(ctx, folder)
	}
	if _, isDirectory := Directory(folder); !isDirectory {
		return nil
	}

	names, err := unfinishedFiles(folder, time.Now())
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

func unfinishedFiles(folder string, before time.Time) (names []string, _ error) {
	root, err := path(folder)
	if err != nil {
		return nil, wrap("list", folder, err)
	}
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || !strings.HasPrefix(d.Name(), tempPrefix) {
			return err
		}
		if info, err := d.Info(); err == nil && info.ModTime().Before(before) { // an error: the write has just ended
			names = append(names, name)
		}
		return nil
	})
	return names, wrap("list", folder, err)
}

func (b *bucket) leftovers(ctx context.Context, folder string, period Period) (l Leftovers, _ error) {
	name, prefix, err := splitLocation(folder)
	if err != nil {
		return l, wrapS3("list", folder, err)
	}

	deletedLater := map[string]bool{} // a key's delete marker is never on a later page than its versions
	versions := s3.NewListObjectVersionsPaginator(b.client, &s3.ListObjectVersionsInput{Bucket: name, Prefix: prefix})
	for versions.HasMorePages() {
		page, err := versions.NextPage(ctx)
		if notImplemented(err) {
			break
		}
		if err != nil {
			return l, wrapS3("list the versions in", folder, err)
		}

		for _, marker := range page.DeleteMarkers { // newest first, so a key's first deletion decides
			later := !period.DeletedBy.IsZero() && aws.ToTime(marker.LastModified).After(period.DeletedBy)
			deletedLater[aws.ToString(marker.Key)] = later
		}
		for _, v := range page.Versions {
			inPeriod := aws.ToTime(v.LastModified).Before(period.WrittenBefore) && !deletedLater[aws.ToString(v.Key)]
			if inPeriod && !aws.ToBool(v.IsLatest) {
				l.Versions++
			}
		}
	}

	// MinIO takes a prefix for a whole key, so the listing covers the bucket.
	uploads := s3.NewListMultipartUploadsPaginator(b.client, &s3.ListMultipartUploadsInput{Bucket: name})
	for uploads.HasMorePages() {
		page, err := uploads.NextPage(ctx)
		if err != nil {
			return l, wrapS3("list the uploads in", folder, err)
		}
		for _, u := range page.Uploads {
			if strings.HasPrefix(aws.ToString(u.Key), *prefix) && aws.ToTime(u.Initiated).Before(period.WrittenBefore) {
				l.Unfinished++
			}
		}
	}
	return l, nil
}

// notImplemented reports whether an S3-compatible store lacks a feature.
func notImplemented(err error) bool {
	response, ok := errors.AsType[*smithyhttp.ResponseError](err)
	return ok && response.HTTPStatusCode() == http.StatusNotImplemented
}
