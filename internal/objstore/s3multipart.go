package objstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"
)

const (
	// partBytes is the same for all parts, which some servers require. S3 allows maxParts of at least 5 MiB.
	partBytes     = 8 << 20
	maxParts      = 10_000
	partsInMemory = 2 // per upload
	// abortTimeout bounds the abort of a failed upload, which outlives the caller's context.
	abortTimeout = 10 * time.Second
)

// MaxObjectBytes is the size of the largest object that every kind of store accepts, about 78 GiB.
const MaxObjectBytes int64 = maxParts * partBytes

var partBuffers = sync.Pool{New: func() any { return new([partBytes]byte) }}

// put uploads an object in one request, or in parts if it is larger than one. It tries to abort a failed multipart
// upload.
func (b *bucket) put(ctx context.Context, name, key *string, body io.Reader) error {
	head := smallBuffers.Get().(*[smallBytes]byte)
	defer smallBuffers.Put(head)
	n, err := fillPart(body, head[:])
	if errors.Is(err, errBodyEnded) {
		_, err := b.client.PutObject(ctx, b.putInput(name, key, head[:n]))
		return err
	} else if err != nil {
		return fmt.Errorf("read the data to upload: %w", err)
	}
	first := partBuffers.Get().(*[partBytes]byte)
	n, err = fillPart(io.MultiReader(bytes.NewReader(head[:]), body), first[:])
	switch {
	case errors.Is(err, errBodyEnded):
		defer partBuffers.Put(first)
		_, err := b.client.PutObject(ctx, b.putInput(name, key, first[:n]))
		return err
	case err != nil:
		partBuffers.Put(first)
		return fmt.Errorf("read the data to upload: %w", err)
	}
	input := &s3.CreateMultipartUploadInput{
		Bucket: name, Key: key, ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kmsKey,
	}
	if isDirectoryBucket(*name) {
		input.ChecksumAlgorithm = types.ChecksumAlgorithmCrc32
	}
	created, err := b.client.CreateMultipartUpload(ctx, input)
	if err != nil {
		return fmt.Errorf("start multipart upload: %w", err)
	}
	u := &upload{store: b, bucket: name, key: key, id: created.UploadId}
	if err := u.finish(ctx, first[:], body); err != nil {
		return errors.Join(err, u.abort(ctx))
	}
	return nil
}

var errBodyEnded = errors.New("the body has ended")

// fillPart reads until p is full, or returns errBodyEnded. With io.ReadFull, the end of a body would look like the
// io.ErrUnexpectedEOF of one that was cut off, and half an object would be stored.
func fillPart(body io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var read int
		read, err = body.Read(p[n:])
		n += read
	}
	if err == io.EOF { // readers do not wrap it, unless it is a failure's cause
		err = errBodyEnded
	}
	return n, err
}

// smallBytes is the size below which an object needs no part buffer. Many small manifests are written at a time.
const smallBytes = 256 << 10

var smallBuffers = sync.Pool{New: func() any { return new([smallBytes]byte) }}

// upload is a multipart upload in progress.
type upload struct {
	store           *bucket
	bucket, key, id *string

	mu   sync.Mutex
	done []types.CompletedPart
}

// finish sends the first part and the rest of body, and completes the upload.
func (u *upload) finish(ctx context.Context, part []byte, body io.Reader) error {
	senders, sending := errgroup.WithContext(ctx)
	senders.SetLimit(partsInMemory - 1) // one more part is being filled
	var readErr error
	for number := int32(1); len(part) > 0 && readErr == nil && sending.Err() == nil; number++ {
		full := part
		senders.Go(func() error {
			defer partBuffers.Put((*[partBytes]byte)(full[:partBytes]))
			return u.send(sending, number, full)
		})
		part = partBuffers.Get().(*[partBytes]byte)[:]
		var n int
		n, readErr = fillPart(body, part)
		part = part[:n]
		if errors.Is(readErr, errBodyEnded) {
			readErr = nil
		}
	}
	if err := senders.Wait(); err != nil {
		return err
	}
	if err := errors.Join(readErr, ctx.Err()); err != nil {
		return fmt.Errorf("read the data to upload: %w", err)
	}
	slices.SortFunc(u.done, func(a, b types.CompletedPart) int { return int(*a.PartNumber - *b.PartNumber) })
	_, err := u.store.client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: u.bucket, Key: u.key, UploadId: u.id, MultipartUpload: &types.CompletedMultipartUpload{Parts: u.done},
	}, u.store.awaitCompletion(len(u.done)))
	if err != nil {
		return fmt.Errorf("complete multipart upload: %w", err)
	}
	return nil
}

func (u *upload) send(ctx context.Context, number int32, part []byte) error {
	if number > maxParts {
		return fmt.Errorf("an object can have at most %d GiB", MaxObjectBytes>>30)
	}

	contentMD5, crc := checksums(*u.bucket, part)
	out, err := u.store.client.UploadPart(ctx, &s3.UploadPartInput{
		Bucket: u.bucket, Key: u.key, UploadId: u.id, PartNumber: aws.Int32(number), Body: bytes.NewReader(part),
		ContentLength: aws.Int64(int64(len(part))), ContentMD5: contentMD5, ChecksumCRC32: crc,
	})
	if err != nil {
		return fmt.Errorf("write part %d: %w", number, err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.done = append(u.done, types.CompletedPart{ETag: out.ETag, PartNumber: aws.Int32(number), ChecksumCRC32: crc})
	return nil
}

// abort deletes the uploaded parts. The upload no longer exists if it was completed and the response was lost.
func (u *upload) abort(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	input := &s3.AbortMultipartUploadInput{Bucket: u.bucket, Key: u.key, UploadId: u.id}
	_, err := u.store.client.AbortMultipartUpload(ctx, input)
	var noSuchUpload *types.NoSuchUpload
	if err != nil && !errors.As(err, &noSuchUpload) {
		return fmt.Errorf("abort multipart upload: %w", err)
	}
	return nil
}
