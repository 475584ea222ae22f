//go:build !nocatalogs

package extcatalog

import (
	"context"
	"fmt"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	iceglue "github.com/apache/iceberg-go/catalog/glue"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/glue"
	"github.com/aws/aws-sdk-go-v2/service/glue/types"
	"github.com/aws/smithy-go/middleware"
)

// glueLimits and maxDescriptionBytes are from the API reference of Glue's Column and TableInput.
var glueLimits = limits{
	maxTypeBytes:  131_072,
	maxValueBytes: 512_000,
	inLine:        func(r rune) bool { return r == '\t' || r >= ' ' && r != 0xFFFE && r != 0xFFFF },
	inValue:       func(rune) bool { return true },
}

const maxDescriptionBytes = 2048

// connectGlue returns a client whose requests stay within Glue's limits.
func connectGlue(ctx context.Context, p iceberg.Properties) (catalog.Catalog, error) {
	settings, err := awsSettings(ctx, p)
	if err != nil {
		return nil, err
	}

	settings.APIOptions = append(settings.APIOptions, func(stack *middleware.Stack) error {
		return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("FitTable", fitGlueRequest), middleware.Before)
	})
	return iceglue.NewCatalog(iceglue.WithAwsConfig(settings), iceglue.WithAwsProperties(iceglue.AwsProperties(p)))
}

// awsSettings returns the SDK's configuration, overridden by the properties. The Iceberg library reads these properties
// only for a client that it configures itself, and such a client takes no middleware.
func awsSettings(ctx context.Context, p iceberg.Properties) (aws.Config, error) {
	options := []func(*config.LoadOptions) error{
		config.WithRegion(p[iceglue.Region]), config.WithBaseEndpoint(p[iceglue.Endpoint]),
	}

	if text, ok := p[iceglue.MaxRetries]; ok {
		attempts, err := strconv.Atoi(text)
		if err != nil {
			return aws.Config{}, fmt.Errorf("parse %s: %w", iceglue.MaxRetries, err)
		}
		options = append(options, config.WithRetryMaxAttempts(attempts))
	}

	if text, ok := p[iceglue.RetryMode]; ok {
		mode, err := aws.ParseRetryMode(text)
		if err != nil {
			return aws.Config{}, fmt.Errorf("parse %s: %w", iceglue.RetryMode, err)
		}
		options = append(options, config.WithRetryMode(mode))
	}

	id := p[iceglue.AccessKeyID]
	secret := p[iceglue.SecretAccessKey]
	token := p[iceglue.SessionToken]
	switch {
	case id != "" && secret != "":
		options = append(options, config.WithCredentialsProvider(credentials.NewStaticCredentialsProvider(id, secret, token)))
	case id != "" || secret != "" || token != "":
		return aws.Config{}, fmt.Errorf("credentials need both %s and %s", iceglue.AccessKeyID, iceglue.SecretAccessKey)
	}
	return config.LoadDefaultConfig(ctx, options...)
}

func fitGlueRequest(
	ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
) (middleware.InitializeOutput, middleware.Metadata, error) {
	switch request := in.Parameters.(type) {
	case *glue.CreateTableInput:
		fitGlueTable(request.TableInput)
	case *glue.UpdateTableInput:
		fitGlueTable(request.TableInput)
	}
	return next.HandleInitialize(ctx, in)
}

// fitGlueTable shortens a table's listing. The columns of earlier schemas come last, so they are the first to go.
func fitGlueTable(t *types.TableInput) {
	t.Parameters = glueLimits.parameters(t.Parameters)
	if t.Description != nil {
		t.Description = new(glueLimits.shorten(*t.Description, maxDescriptionBytes))
	}

	var kept []types.Column
	list := newColumnList(glueLimits)
	for _, c := range t.StorageDescriptor.Columns {
		listed, ok := list.add(listedColumn{aws.ToString(c.Name), aws.ToString(c.Type), aws.ToString(c.Comment)})
		if !ok {
			continue
		}

		c.Type = &listed.typ
		if c.Comment != nil {
			c.Comment = &listed.comment
		}
		kept = append(kept, c)
	}
	t.StorageDescriptor.Columns = kept
}
