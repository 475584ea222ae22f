package clientconfig

import (
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/mskiam"
)

// namesIAMClass reports whether the properties name a class of Amazon's library aws-msk-iam-auth.
func (p Properties) namesIAMClass() bool {
	classes := p.loginModule() + p["sasl.login.callback.handler.class"] + p["sasl.client.callback.handler.class"]
	return strings.Contains(classes, "software.amazon.msk.auth.iam.")
}

// iamOptions reads the JAAS options of that library, and also returns the names of those that have no effect.
func (p Properties) iamOptions() (o mskiam.Options, ignored []string) {
	jaas := jaasOptions(p["sasl.jaas.config"])
	fields := map[string]*string{"awsProfileName": &o.Profile, "awsStsRegion": &o.STSRegion, "awsRoleSessionName": &o.SessionName}

	// The library prefers a profile to a role, and the same file must give the same identity here.
	if jaas["awsProfileName"] == "" && jaas["awsRoleArn"] != "" {
		maps.Copy(fields, map[string]*string{
			"awsRoleArn": &o.RoleARN, "awsRoleExternalId": &o.ExternalID, "awsRoleAccessKeyId": &o.AccessKeyID,
			"awsRoleSecretAccessKey": &o.SecretAccessKey, "awsRoleSessionToken": &o.SessionToken,
		})
	}

	for _, name := range slices.Sorted(maps.Keys(jaas)) {
		if field := fields[name]; field != nil {
			*field = jaas[name]
		} else {
			ignored = append(ignored, name)
		}
	}
	return o, ignored
}
