package backend

import (
	"cmp"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// followCredentialFiles makes new connections use the current content of the files that the credentials came from.
func followCredentialFiles(o *redisconn.Options, r config.Redis) {
	for _, path := range []*string{&r.Files.URI, &r.Files.Password, &r.Files.SentinelPassword} {
		if !secretfile.Rereadable(*path) {
			*path = ""
		}
	}
	if r.Files.URI != "" || r.Files.Password != "" {
		initial := redisconn.Credentials{Username: o.Username, Password: o.Password}
		o.Rotating = redisconn.NewRotatingCredentials(initial, func() (redisconn.Credentials, error) {
			return currentCredentials(r)
		})
	}
	if path := r.Files.SentinelPassword; path != "" {
		initial := redisconn.Credentials{Username: r.Sentinel.Username, Password: r.Sentinel.Password}
		o.Sentinel.Rotating = redisconn.NewRotatingCredentials(initial, func() (redisconn.Credentials, error) {
			password, err := secretfile.ReadText(path)
			return redisconn.Credentials{Username: initial.Username, Password: password}, err
		})
	}
}

// currentCredentials reads the files again. Only the credentials of a changed URI are used, not its address.
func currentCredentials(r config.Redis) (c redisconn.Credentials, err error) {
	if r.Files.URI != "" {
		r.URI, err = secretfile.ReadText(r.Files.URI)
		if err != nil {
			return c, err
		}
	}
	if uris := r.URIs(); len(uris) > 0 {
		o, err := redisconn.ParseURI(strings.TrimSpace(uris[0]))
		c.Username, c.Password = o.Username, o.Password
		if err != nil || c.Password != "" {
			return c, err
		}
	}
	c.Username, c.Password = cmp.Or(c.Username, r.Username), r.Password
	if r.Files.Password != "" {
		c.Password, err = secretfile.ReadText(r.Files.Password)
	}
	return c, err
}
