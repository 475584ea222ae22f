// Package objstore stores the remote tier's objects in a directory (file://), a bucket (s3://, gs://, abfs://) or
// HDFS (hdfs://). An object is written in one piece and never modified.
package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
)

// Store keeps objects under locations, which are URLs with a scheme. It is safe for concurrent use.
type Store interface {
	// Put writes an object from body in bounded memory, replacing any existing one. The write is atomic. It may have
	// taken effect even if it returns an error.
	Put(ctx context.Context, location string, body io.Reader) error
	// PutIfAbsent writes a small object, or returns ErrExists. Exactly one of several concurrent writers succeeds. A
	// write whose response is lost is retried, so after ErrExists the object may be the caller's own. Writers of
	// equal bodies may all succeed.
	PutIfAbsent(ctx context.Context, location string, body []byte) error
	// ReadRange fills p, starting at byte off. It returns ErrShort if the object ends earlier.
	ReadRange(ctx context.Context, location string, p []byte, off int64) error
	// OpenRange starts one request for a range that lies within an object and is not empty. The reader can fail or end
	// early, also at the store's timeout, and the caller may then open the rest.
	OpenRange(ctx context.Context, location string, off, length int64) (io.ReadCloser, error)
	// Read returns the content of a small object.
	Read(ctx context.Context, location string) ([]byte, error)
	// Size returns an object's size in bytes.
	Size(ctx context.Context, location string) (int64, error)
	// List calls each for every object below a folder, in no particular order. A folder's location ends in a slash.
	// A replicated store may also list deleted objects until all its nodes have caught up. Reading one gives ErrNotFound.
	List(ctx context.Context, folder string, each func(Object) error) error
	// Folders returns the sorted names, without slashes, of a folder's direct subfolders. It does not list their
	// contents, and may include empty ones.
	Folders(ctx context.Context, folder string) ([]string, error)
	// Clear deletes every object below a folder, and the remains of unfinished writes there.
	Clear(ctx context.Context, folder string) error
	// Delete deletes objects, and ignores missing ones. It continues after a failure. Like Clear, it returns
	// ErrUndeletable if the only failures were refusals.
	Delete(ctx context.Context, locations []string) error
}

// Object is an entry of a listing.
type Object struct {
	Location string
	Size     int64
	Modified time.Time
	class    string // the storage class in S3, or the access tier in Azure; see IsArchived
}

// The error kinds. Other errors come from the network or the disk.
var (
	ErrNotFound = errors.New("no such object")
	ErrExists   = errors.New("object exists")
	ErrShort    = errors.New("object is shorter than the requested range")
	ErrDenied   = errors.New("access denied")
	ErrFull     = errors.New("store is full")
	ErrGone     = errors.New("the store's bucket or directory is missing") // it may come back, like a mount
)

// ErrFormerStore refuses a request for a location in a store that the cluster has left. No store has received it.
var ErrFormerStore = fmt.Errorf("%w: the tier has moved", ErrGone)

// maxSmall bounds the size of an object that Read accepts, such as a metadata file or a manifest.
const maxSmall = 256 << 20

// S3 configures access to an S3-compatible store. Empty fields are resolved by the AWS SDK's default chain.
type S3 struct {
	Region                       string
	Endpoint                     string // one URL, or several of the same store; see Endpoints
	PathStyle                    bool
	AccessKeyID, SecretAccessKey string
	SessionToken                 string
	Encryption                   string // "s3" or "kms"; anything else leaves it to the bucket
	KMSKey                       string

	Timeout  time.Duration // per request, which carries at most 8 MiB; 0 means DefaultTimeout
	Attempts int           // per request; 0 means DefaultAttempts
	Backoff  time.Duration // longest pause before a retry; 0 means DefaultBackoff

	Log *slog.Logger // for changes of the endpoint in use; may be nil

	HDFS HDFS // takes the place of the other fields for an hdfs:// location
}

// HDFS configures what Hadoop's own settings do not. Empty fields select defaults.
type HDFS struct {
	ConfDir           string // holds core-site.xml and hdfs-site.xml
	Keytab, Principal string
	Timeout           time.Duration // for each response of a node
	Attempts          int           // per request
}

// WithoutRetries returns settings for a check, which reports the first failure.
func (s S3) WithoutRetries() S3 {
	s.Attempts = 1
	s.HDFS.Attempts = 1
	return s
}

// InHDFS reports whether a location has the scheme hdfs.
func InHDFS(location string) bool { return strings.HasPrefix(location, "hdfs:") }

// Endpoints returns the distinct URLs in Endpoint, the preferred one first.
func (s S3) Endpoints() (endpoints []string) {
	for _, endpoint := range units.SplitList(s.Endpoint) {
		if !slices.Contains(endpoints, endpoint) {
			endpoints = append(endpoints, endpoint)
		}
	}
	return endpoints
}

// Open returns the store for a URL with the scheme file, s3, gs, abfs, abfss or hdfs.
func Open(ctx context.Context, location string, s S3) (Store, error) {
	u, err := url.Parse(location)
	if err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	switch {
	case u.Scheme == "file" && u.Host == "" && strings.HasPrefix(u.Path, "/"):
		return openFiles(location)
	case u.Scheme == "s3" && u.Host != "":
		return openS3(ctx, location, s)
	case u.Scheme == "hdfs" && u.Host != "" && u.User == nil:
		return openHDFS(location, s.HDFS)
	case u.Scheme == "gs" && u.Host != "" && u.User == nil:
		return openBlobs(ctx, u.Scheme, u.Host, s.Timeout)
	case (u.Scheme == "abfs" || u.Scheme == "abfss") && u.Host != "" && u.User.Username() != "":
		return openBlobs(ctx, u.Scheme, u.User.Username()+"@"+u.Host, s.Timeout)
	}
	return nil, fmt.Errorf("open store: %q must be file:///directory, s3://bucket/prefix, gs://bucket/prefix, "+
		"hdfs://nameservice/directory or abfs://container@account.dfs.core.windows.net/prefix", location)
}
