// Package mskiam logs in to Amazon MSK with IAM. franz-go signs each login, and the AWS SDK finds the credentials.
package mskiam

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/twmb/franz-go/pkg/sasl"
	franzaws "github.com/twmb/franz-go/pkg/sasl/aws"
)

// Name is the name of the SASL mechanism.
const Name = "AWS_MSK_IAM"

const (
	clientName    = "korvet"
	lookupTimeout = 30 * time.Second
	// renewalMargin is how long before their expiry credentials are replaced.
	renewalMargin = 5 * time.Minute
)

// Options choose the credentials. The zero value uses the SDK's default chain.
type Options struct {
	Profile string

	// RoleARN names a role to assume. The other fields apply to that.
	RoleARN, SessionName, ExternalID, STSRegion string
	// AccessKeyID, if set, replaces the default chain.
	AccessKeyID, SecretAccessKey, SessionToken string
}

// Mechanism returns the mechanism, which looks for credentials when it logs in.
func Mechanism(o Options) sasl.Mechanism { return &mechanism{options: o} }

type mechanism struct {
	options Options

	mu     sync.Mutex
	cached aws.Credentials
}

func (*mechanism) Name() string { return Name }

func (m *mechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	c, err := m.credentials(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("get AWS credentials of %s: %w", m.options.source(), err)
	}

	auth := franzaws.Auth{AccessKey: c.AccessKeyID, SecretKey: c.SecretAccessKey, SessionToken: c.SessionToken, UserAgent: clientName}
	session, message, err := auth.AsManagedStreamingIAMMechanism().Authenticate(ctx, address)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: set AWS_REGION to the cluster's region", err)
	}
	return session, message, nil
}

// credentials keeps only those whose expiry is known. Others are read for each login, because they may be temporary
// ones that another program renews in the credentials file.
func (m *mechanism) credentials(ctx context.Context) (aws.Credentials, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.cached.CanExpire && time.Until(m.cached.Expires) > renewalMargin {
		return m.cached, nil
	}

	fresh, err := m.options.retrieve(ctx)
	if err != nil && m.cached.CanExpire && !m.cached.Expired() {
		return m.cached, nil
	}
	m.cached = fresh
	return fresh, err
}

func (o Options) source() string {
	switch {
	case o.RoleARN != "":
		return "role " + o.RoleARN
	case o.Profile != "":
		return "profile " + o.Profile
	}
	return "the default chain"
}

func (o Options) retrieve(ctx context.Context) (aws.Credentials, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	// The SDK would invent a session name each time. The name is part of the principal, which must stay the same when a
	// connection authenticates again.
	name := func(configured string) string { return cmp.Or(configured, o.SessionName, clientName) }
	settings, err := config.LoadDefaultConfig(ctx,
		config.WithSharedConfigProfile(o.Profile), config.WithRegion(o.STSRegion), config.WithDefaultRegion("aws-global"),
		config.WithAssumeRoleCredentialOptions(func(r *stscreds.AssumeRoleOptions) {
			r.RoleSessionName = name(r.RoleSessionName)
		}),
		config.WithWebIdentityRoleCredentialOptions(func(r *stscreds.WebIdentityRoleOptions) {
			r.RoleSessionName = name(r.RoleSessionName)
		}))
	if err != nil {
		return aws.Credentials{}, err
	}
	if o.RoleARN == "" {
		return settings.Credentials.Retrieve(ctx)
	}

	if o.AccessKeyID != "" {
		settings.Credentials = credentials.NewStaticCredentialsProvider(o.AccessKeyID, o.SecretAccessKey, o.SessionToken)
	}
	role := stscreds.NewAssumeRoleProvider(sts.NewFromConfig(settings), o.RoleARN, func(r *stscreds.AssumeRoleOptions) {
		r.RoleSessionName = name("")
		if o.ExternalID != "" {
			r.ExternalID = &o.ExternalID
		}
	})
	return role.Retrieve(ctx)
}
