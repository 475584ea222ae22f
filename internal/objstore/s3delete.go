package objstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// keysPerDelete is the size of a DeleteObjects request. S3 allows 1,000 keys, but Garage writes each deletion to disk
// in turn, even a repeated one. A request that outlasts the timeout would then do so on every attempt.
const keysPerDelete = 100

func (b *bucket) Clear(ctx context.Context, folder string) error {
	return DeleteListed(ctx, b, folder, func(Object) bool { return true })
}

func (b *bucket) Delete(ctx context.Context, locations []string) error {
	byBucket := map[string][]types.ObjectIdentifier{}
	for _, l := range locations {
		name, key, err := splitLocation(l)
		if err != nil {
			return wrapS3("delete", l, err)
		}
		byBucket[*name] = append(byBucket[*name], types.ObjectIdentifier{Key: key})
	}
	var failures Failures
	for name, keys := range byBucket {
		for batch := range slices.Chunk(keys, keysPerDelete) {
			b.deleteObjects(ctx, name, batch, &failures)
		}
	}
	return failures.Err()
}

func (b *bucket) deleteObjects(ctx context.Context, name string, keys []types.ObjectIdentifier, failures *Failures) {
	var options []func(*s3.Options)
	if !isDirectoryBucket(name) {
		options = append(options, s3.WithAPIOptions(useContentMD5))
	}
	input := &s3.DeleteObjectsInput{Bucket: &name, Delete: &types.Delete{Objects: keys, Quiet: aws.Bool(true)}}
	out, err := b.client.DeleteObjects(ctx, input, options...)
	if err != nil {
		failures.Add(wrapS3("delete", "s3://"+name, err))
		return
	}
	for _, e := range out.Errors {
		code := aws.ToString(e.Code)
		err := fmt.Errorf("delete s3://%s/%s: %s: %s", name, aws.ToString(e.Key), code, aws.ToString(e.Message))
		switch code {
		case "NoSuchKey":
		case "InternalError", "ServiceUnavailable", "SlowDown":
			failures.Add(err)
		default:
			failures.Add(undeletable(err))
		}
	}
}
