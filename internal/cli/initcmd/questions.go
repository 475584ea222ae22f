package initcmd

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/prompt"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/setup"
)

func (f *initFlags) askKind(q *prompt.Questions) error {
	if f.kind != "" {
		return nil
	}
	if !q.Enabled {
		return usage.Errorf("name one of laptop, server and cluster")
	}

	q.Explain("laptop: only for this machine. server: one machine, with TLS and logins. cluster: three such machines.")
	return q.Ask("What do you want to set up?", string(setup.Laptop), func(answer string) (err error) {
		f.kind, err = setup.ParseKind(answer)
		return err
	})
}

func (f *initFlags) askHosts(q *prompt.Questions, o *setup.Options) error {
	switch f.kind {
	case setup.Server:
		own, _ := os.Hostname() // Without one, the user must give a name.
		return q.Settle("--host", strings.Join(f.hosts, ","), "By which name do clients reach this machine?", own,
			func(answer string) (err error) {
				o.Hosts, err = setup.ParseHosts(answer)
				return err
			})
	case setup.Cluster:
		return q.Settle("--machines", strings.Join(f.machines, ","), "What are the names of the three machines?", "",
			func(answer string) (err error) {
				o.Hosts, err = setup.ParseMachines(answer)
				return err
			})
	}
	return nil
}

func (f *initFlags) askCertificates(q *prompt.Questions, o *setup.Options) error {
	o.Certificates = f.certificates
	if !f.kind.Secured() || f.given("cert-file") || f.given("key-file") || f.given("ca-file") {
		return nil
	}

	certificate, err := q.AskFile("File of your own TLS certificate (Enter creates one):")
	if certificate == "" {
		return err
	}
	key, err := q.AskFile("File of its key (Enter if it is in the same file):")
	if err != nil {
		return err
	}
	o.Certificates = setup.OwnCertificates{Certificates: []string{certificate}, Keys: []string{cmp.Or(key, certificate)}}
	o.Certificates.Authority, err = q.AskFile("File of its authority (Enter if the system trusts it):")
	return err
}

// askStore asks only for a cluster, which has no tables without one.
func (f *initFlags) askStore(q *prompt.Questions, _ *setup.Options) (err error) {
	if f.kind != setup.Cluster || f.store != "" || !q.Enabled {
		return nil
	}

	q.Explain("Tables need a bucket, such as s3://bucket/korvet. Without one, all records must fit in one machine's memory.")
	f.store, err = q.AskText("URL of the bucket:", noStore)
	if err != nil || !strings.HasPrefix(f.store, "s3") {
		return err
	}
	for _, question := range []struct {
		answer *string
		text   string
	}{
		{&f.endpoint, "URL of the S3 server (Enter for Amazon's):"},
		{&f.region, "Region of the bucket (Enter for the default):"},
		{&f.keyID, "Access key id (Enter if each machine has AWS credentials):"},
	} {
		if *question.answer == "" && err == nil {
			*question.answer, err = q.AskText(question.text, "")
		}
	}
	if err == nil && f.keyID != "" && f.secretFile == "" {
		f.secretFile, err = q.AskFile("File with the secret access key:")
	}
	return err
}

func (f *initFlags) askRetention(q *prompt.Questions, o *setup.Options) (err error) {
	o.Records = setup.DefaultRetention
	if f.records != "" {
		o.Records, err = setup.ParseRetention(f.records)
	}
	switch {
	case err != nil:
		return usage.Errorf("--keep-records: %w", err)
	case !o.HasTables() && f.rows != "":
		return usage.Errorf("--keep-rows needs tables, and so a store")
	case f.rows == "" && (!o.HasTables() || o.Records == setup.Forever):
		return nil
	case f.rows == "":
		q.Explain(fmt.Sprintf("Topics keep records %s. Their tables can keep them longer, such as 365d or forever.",
			o.Records))
	}

	usual := setup.Forever
	if f.records != "" {
		usual = o.Records
	}
	err = q.Settle("--keep-rows", f.rows, "How long should tables keep rows?", usual.Answer(),
		func(answer string) (err error) {
			o.Rows, err = setup.ParseRetention(answer)
			return cmp.Or(err, setup.CheckRows(o.Rows, o.Records))
		})
	if f.rows == "" && f.records == "" && o.Rows == setup.Forever { // the broker's default needs no setting
		o.Rows = 0
	}
	return err
}
