//go:build !noclouds

package objstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"cloud.google.com/go/storage"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob"
	"gocloud.dev/blob/azureblob"
	"gocloud.dev/blob/gcsblob"
	"gocloud.dev/gcp"
	"google.golang.org/api/googleapi"
)

func init() {
	openers["gs"] = openGoogle
	openers["abfs"], openers["abfss"] = openAzure, openAzure
}

// openGoogle opens a bucket of Google Cloud Storage with Google's application default credentials.
func openGoogle(ctx context.Context, name string) (*blob.Bucket, error) {
	keys, err := gcp.DefaultCredentials(context.WithoutCancel(ctx))
	if err != nil {
		return nil, fmt.Errorf("find Google's application default credentials (GOOGLE_APPLICATION_CREDENTIALS): %w",
			err)
	}
	client, err := gcp.NewHTTPClient(gcp.DefaultTransport(), gcp.CredentialsTokenSource(keys))
	if err != nil {
		return nil, err
	}
	return gcsblob.OpenBucket(context.WithoutCancel(ctx), client, name, nil)
}

// openAzure opens container@account.dfs.core.windows.net. Credentials come from AZURE_STORAGE_KEY,
// AZURE_STORAGE_SAS_TOKEN, AZURE_STORAGE_CONNECTION_STRING or Azure's default chain.
func openAzure(_ context.Context, authority string) (*blob.Bucket, error) {
	name, host, _ := strings.Cut(authority, "@")
	account, domain, ok := strings.Cut(host, ".")
	if !ok || name == "" {
		return nil, fmt.Errorf("%q is not container@account.dfs.core.windows.net", authority)
	}
	o := azureblob.NewDefaultServiceURLOptions()
	// The Blob API serves the same objects, and supports If-None-Match.
	o.AccountName, o.StorageDomain = account, strings.Replace(domain, "dfs.", "blob.", 1)
	url, err := azureblob.NewServiceURL(o)
	if err != nil {
		return nil, err
	}
	client, err := azureblob.NewDefaultClient(url, azureblob.ContainerName(name))
	if err != nil {
		return nil, err
	}
	return azureblob.OpenBucket(context.Background(), client, nil)
}

// cloudStatus returns the HTTP status in an error of Google's or Azure's client, or 0.
func cloudStatus(err error) int {
	if google, ok := errors.AsType[*googleapi.Error](err); ok {
		return google.Code
	}
	if azure, ok := errors.AsType[*azcore.ResponseError](err); ok {
		return azure.StatusCode
	}
	return 0
}

// retryAllRequests makes Google's client retry uploads and deletions that have no precondition, as Azure's does. It
// fears overwriting a newer object, but a repeated request here writes the same content or deletes an unused name.
func retryAllRequests(bucket *blob.Bucket) {
	var client *storage.Client
	if bucket.As(&client) {
		client.SetRetry(storage.WithPolicy(storage.RetryAlways))
	}
}

// isDirectory recognizes the directories that Azure lists among the objects of a hierarchical namespace.
func isDirectory(o *blob.ListObject) bool {
	var item container.BlobItem
	if !o.As(&item) || item.Properties == nil || item.Properties.ResourceType == nil {
		return false
	}
	return *item.Properties.ResourceType == "directory"
}

func isDirectoryNotEmpty(err error) bool { return bloberror.HasCode(err, "DirectoryIsNotEmpty") }

// accessTier returns the tier of an object in Azure, or "". All of Google's classes can be read at once.
func accessTier(o *blob.ListObject) string {
	var item container.BlobItem
	if !o.As(&item) || item.Properties == nil || item.Properties.AccessTier == nil {
		return ""
	}
	return string(*item.Properties.AccessTier)
}

func isBlobArchived(err error) bool { return bloberror.HasCode(err, bloberror.BlobArchived) }
