package objstore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// bucket serves s3:// locations, each of which names its bucket.
type bucket struct {
	client     *s3.Client
	slowClient s3.HTTPClient // for the completion of uploads
	timeout    time.Duration
	attempts   int
	encryption types.ServerSideEncryption
	kmsKey     *string
	failover   *failover // nil without several endpoints
}

// The defaults of S3's fields.
const (
	DefaultTimeout  = 30 * time.Second
	DefaultAttempts = 5
	DefaultBackoff  = 5 * time.Second
)

// defaultRegion is used when none is configured. Other servers than AWS ignore it, but signatures need one.
const defaultRegion = "us-east-1"

// EffectiveRegion returns the region that requests are signed for: Region, or that of the AWS environment and profile.
func (s S3) EffectiveRegion(ctx context.Context) string {
	if s.Region != "" {
		return s.Region
	}
	c, _ := config.LoadDefaultConfig(ctx) // Open reports a broken configuration
	return cmp.Or(c.Region, defaultRegion)
}

func openS3(ctx context.Context, location string, s S3) (Store, error) {
	s.Timeout = cmp.Or(s.Timeout, DefaultTimeout)
	s.Attempts = cmp.Or(s.Attempts, DefaultAttempts)
	httpClient := awshttp.NewBuildableClient().WithTimeout(s.Timeout).WithTransportOptions(func(t *http.Transport) {
		t.MaxIdleConns, t.MaxIdleConnsPerHost = 256, 256
	})
	options := []func(*config.LoadOptions) error{
		// Older servers do not know the SDK's default checksums, so use them only where S3 requires one.
		config.WithRequestChecksumCalculation(aws.RequestChecksumCalculationWhenRequired),
		config.WithResponseChecksumValidation(aws.ResponseChecksumValidationWhenRequired),
		config.WithRetryer(func() aws.Retryer { return newRetryer(s.Attempts, cmp.Or(s.Backoff, DefaultBackoff)) }),
		config.WithHTTPClient(httpClient),
	}
	if s.Region != "" {
		options = append(options, config.WithRegion(s.Region))
	}
	if s.AccessKeyID != "" {
		static := credentials.NewStaticCredentialsProvider(s.AccessKeyID, s.SecretAccessKey, s.SessionToken)
		options = append(options, config.WithCredentialsProvider(static))
	}
	c, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	if s.AccessKeyID == "" {
		c.Credentials = aws.NewCredentialsCache(&defaultCredentials{c.Credentials})
	}
	if c.Region == "" {
		c.Region = defaultRegion
	}
	return newBucket(c, location, s), nil
}

func newBucket(c aws.Config, location string, s S3) *bucket {
	b := &bucket{timeout: s.Timeout, attempts: s.Attempts, encryption: encryptionTypes[s.Encryption]}
	if s.KMSKey != "" {
		b.kmsKey = &s.KMSKey
	}

	endpoints := s.Endpoints()
	b.client = s3.NewFromConfig(c, func(o *s3.Options) {
		b.slowClient = o.HTTPClient.(*awshttp.BuildableClient).WithTimeout(maxCompletion)
		o.UsePathStyle = s.PathStyle
		if len(endpoints) > 0 {
			o.BaseEndpoint = &endpoints[0]
		}
		if len(endpoints) > 1 {
			b.failover = newFailover(s, func(ctx context.Context) error { return b.check(ctx, location) })
			b.failover.install(o)
		}
	})
	return b
}

var encryptionTypes = map[string]types.ServerSideEncryption{
	"s3": types.ServerSideEncryptionAes256, "kms": types.ServerSideEncryptionAwsKms,
}

// putInput describes the upload of a whole object.
func (b *bucket) putInput(name, key *string, body []byte) *s3.PutObjectInput {
	input := &s3.PutObjectInput{
		Bucket: name, Key: key, Body: bytes.NewReader(body), ContentLength: aws.Int64(int64(len(body))),
		ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kmsKey,
	}
	input.ContentMD5, input.ChecksumCRC32 = checksums(*name, body)
	return input
}

// splitLocation splits s3://bucket/key, or its Hadoop forms s3a and s3n. Keys are not percent-encoded.
func splitLocation(location string) (bucket, key *string, err error) {
	scheme, rest, ok := strings.Cut(location, "://")
	name, k, _ := strings.Cut(rest, "/")
	isS3 := scheme == "s3" || scheme == "s3a" || scheme == "s3n"
	if !ok || !isS3 || name == "" {
		return nil, nil, fmt.Errorf("%q is not an s3: location", location)
	}
	return &name, &k, nil
}

func (b *bucket) Put(ctx context.Context, location string, body io.Reader) error {
	name, key, err := splitLocation(location)
	if err == nil {
		err = b.put(ctx, name, key, body)
	}
	return wrapS3("write", location, err)
}

func (b *bucket) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	name, key, err := splitLocation(location)
	if err == nil {
		input := b.putInput(name, key, body)
		input.IfNoneMatch = aws.String("*")
		_, err = b.client.PutObject(ctx, input)
	}
	return wrapS3("write", location, err)
}

func (b *bucket) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	if len(p) == 0 {
		return nil
	}
	return wrapS3("read", location, b.readRange(ctx, location, p, off))
}

func (b *bucket) Read(ctx context.Context, location string) ([]byte, error) {
	data, err := b.readAll(ctx, location)
	return data, wrapS3("read", location, err)
}

func (b *bucket) Size(ctx context.Context, location string) (int64, error) {
	out, err := b.head(ctx, location)
	if err != nil {
		return 0, wrapS3("read size of", location, err)
	}
	return aws.ToInt64(out.ContentLength), nil
}

func (b *bucket) List(ctx context.Context, folder string, each func(Object) error) error {
	name, prefix, err := splitLocation(folder)
	if err != nil {
		return wrapS3("list", folder, err)
	}
	pages := s3.NewListObjectsV2Paginator(b.client, &s3.ListObjectsV2Input{Bucket: name, Prefix: prefix})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return wrapS3("list", folder, err)
		}
		for _, o := range page.Contents {
			location := "s3://" + *name + "/" + aws.ToString(o.Key)
			err := each(Object{
				Location: location, Size: aws.ToInt64(o.Size), Modified: aws.ToTime(o.LastModified), class: string(o.StorageClass),
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *bucket) Folders(ctx context.Context, folder string) ([]string, error) {
	name, prefix, err := splitLocation(folder)
	if err != nil {
		return nil, wrapS3("list", folder, err)
	}
	var names []string
	input := &s3.ListObjectsV2Input{Bucket: name, Prefix: prefix, Delimiter: aws.String("/")}
	pages := s3.NewListObjectsV2Paginator(b.client, input)
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, wrapS3("list", folder, err)
		}
		for _, p := range page.CommonPrefixes {
			names = append(names, strings.TrimSuffix(strings.TrimPrefix(aws.ToString(p.Prefix), *prefix), "/"))
		}
	}
	slices.Sort(names) // directory buckets list in no order
	return names, nil
}

// defaultCredentials explains a failure of the SDK's credential chain, whose own error names only its last source.
type defaultCredentials struct{ aws.CredentialsProvider }

func (c *defaultCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	found, err := c.CredentialsProvider.Retrieve(ctx)
	if err != nil {
		err = fmt.Errorf("no credentials: set s3.access-key-id and s3.secret-access-key, "+
			"or provide them through AWS_ACCESS_KEY_ID, the AWS files or the machine's role: %w", err)
	}
	return found, err
}
