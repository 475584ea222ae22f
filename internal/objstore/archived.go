package objstore

import (
	"context"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// ErrArchived is an ErrDenied for an object that a lifecycle rule has moved to a class from which it cannot be read.
var ErrArchived = fmt.Errorf("%w, because the object is in an archive storage class: "+
	"restore it with the store's own tools", ErrDenied)

const (
	azureArchive = "Archive"
	// earliestArchiving is a day less than the time without access after which Intelligent-Tiering may archive an object.
	earliestArchiving = 89 * 24 * time.Hour
)

// IsArchived reports whether a listed object is in an archive class, even if a restored copy makes it readable for some
// days. s must be a result of Open. It sends a request only for an old object in Intelligent-Tiering, whose tier is not
// listed. That request does not count as an access, which would move the object to a dearer tier.
func IsArchived(ctx context.Context, s Store, o Object) (bool, error) {
	switch o.class {
	case string(types.ObjectStorageClassGlacier), string(types.ObjectStorageClassDeepArchive), azureArchive:
		return true, nil
	}

	b, isS3 := s.(*bucket)
	mayBeArchived := o.class == string(types.ObjectStorageClassIntelligentTiering) && time.Since(o.Modified) > earliestArchiving
	if !isS3 || !mayBeArchived {
		return false, nil
	}

	head, err := b.head(ctx, o.Location)
	if err != nil {
		return false, wrapS3("read storage class of", o.Location, err)
	}
	return head.ArchiveStatus != "", nil
}
