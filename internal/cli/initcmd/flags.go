package initcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/prompt"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/setup"
)

// noStore is the value of --store for a cluster without tables.
const noStore = "none"

type initFlags struct {
	kind               setup.Kind
	dir, from, dataDir string
	hosts              []string
	machines           []string
	profile            string
	certificates       setup.OwnCertificates
	records, rows      string

	store, endpoint, region, keyID, secretFile string

	yes, noDownload, skipStoreCheck bool
	given                           func(flag string) bool
}

func (f *initFlags) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.dir, "dir", "", "write into this `directory` (default: the working directory, or the service's)")
	flags.StringVar(&f.from, "from", "", "install this `directory`, which 'korvet init cluster' has made for this machine")
	flags.StringVar(&f.dataDir, "data-dir", "", "`directory` of Redis's data (default: data, beside the settings)")
	flags.StringArrayVar(&f.hosts, "host", nil, "a server's `names`, of which clients get the first (default: this machine's)")
	flags.StringArrayVar(&f.machines, "machines", nil, "`names` of a cluster's 3, 5 or 7 machines, separated by commas")
	flags.StringVar(&f.profile, "profile", "", "`name` of the administrator's profile, or none (default: the first host)")

	flags.StringArrayVar(&f.certificates.Certificates, "cert-file", nil,
		"PEM `file` of your own certificate; for a cluster, one for all machines or one for each, in order")
	flags.StringArrayVar(&f.certificates.Keys, "key-file", nil, "PEM `file` of each certificate's key")
	flags.StringVar(&f.certificates.Authority, "ca-file", "", "PEM `file` of their authority, unless the system trusts it")

	flags.StringVar(&f.records, "keep-records", "", "how long topics keep records: a `duration` or forever (default 7d)")
	flags.StringVar(&f.rows, "keep-rows", "", "how long tables keep rows: a `duration` or forever (default: forever, or --keep-records)")

	flags.StringVar(&f.store, "store", "", "`URL` of the bucket for tables, such as s3://bucket/korvet, or none")
	flags.StringVar(&f.endpoint, "s3-endpoint", "", "`URL` of an S3 server other than Amazon's, or several URLs of one store")
	flags.StringVar(&f.region, "s3-region", "", "`region` of the bucket")
	flags.StringVar(&f.keyID, "s3-access-key-id", "", "access key `id` (default: each machine's own AWS credentials)")
	flags.StringVar(&f.secretFile, "s3-secret-file", "", "`file` with the secret access key")
	flags.BoolVar(&f.skipStoreCheck, "skip-store-check", false, "accept a bucket that is out of reach, or that has data to recover")

	flags.BoolVar(&f.noDownload, "no-download", false, "do not install DuckDB, which runs SQL")
	flags.BoolVarP(&f.yes, "yes", "y", false, "ask nothing, and take the defaults")
	f.given = flags.Changed
}

// checkUsage reads the kind, if it is given.
func (f *initFlags) checkUsage(e *process.Env, flags *pflag.FlagSet, args []string) (err error) {
	if f.given("from") {
		return checkOnlyFrom(e, flags, args)
	}

	switch {
	case len(args) > 1:
		return errors.New("name one of laptop, server and cluster")
	case len(args) == 1:
		f.kind, err = setup.ParseKind(args[0])
	}
	return err
}

// checkOnlyFrom refuses the choices that were made when the folder was.
func checkOnlyFrom(e *process.Env, flags *pflag.FlagSet, args []string) error {
	surplus := len(args) > 0 || len(e.Settings) > 0
	flags.Visit(func(flag *pflag.Flag) {
		surplus = surplus || !slices.Contains([]string{"from", "dir", "skip-store-check", "no-download", "yes"}, flag.Name)
	})
	if surplus || flags.Lookup("from").Value.String() == "" {
		return errors.New("--from takes a machine's folder, and no kind or settings: change them in its korvet.yml")
	}
	return nil
}

// foreignFlags have no meaning for a kind.
var foreignFlags = map[setup.Kind][]string{
	setup.Laptop:  {"host", "machines", "profile", "cert-file", "key-file", "ca-file"},
	setup.Server:  {"machines"},
	setup.Cluster: {"host"},
}

// options combines the flags with the answers to the questions that they leave open.
func (f *initFlags) options(e *process.Env, q *prompt.Questions) (o setup.Options, err error) {
	for _, name := range foreignFlags[f.kind] {
		if f.given(name) {
			return o, usage.Errorf("--%s is not for 'korvet init %s'", name, f.kind)
		}
	}

	o.Kind = f.kind
	for _, ask := range []func(*prompt.Questions, *setup.Options) error{f.askHosts, f.askCertificates, f.askStore} {
		if err := ask(q, &o); err != nil {
			return o, err
		}
	}
	o.Settings, err = f.settings(e)
	if err != nil {
		return o, usage.Error(err)
	}
	if o.Kind == setup.Cluster && !o.HasStore() && !f.declinesStore() {
		return o, usage.Errorf("name the bucket for tables with --store, or do without tables with --store none")
	}
	return o, f.askRetention(q, &o)
}

func (f *initFlags) declinesStore() bool { return strings.EqualFold(units.Trim(f.store), noStore) }

// settings returns those that the flags stand for, followed by the --korvet.* flags.
func (f *initFlags) settings(e *process.Env) (settings []setup.Setting, _ error) {
	add := func(name, value string) {
		value = units.Trim(value)
		if value != "" {
			settings = append(settings, setup.Setting{Name: name, Value: value})
		}
	}
	add(setup.DataDirSetting, f.dataDir)
	if !f.declinesStore() {
		add(setup.StoreSetting, f.store)
	}
	add(setup.EndpointSetting, f.endpoint)
	if f.endpoint != "" {
		add(setup.PathStyleSetting, "true")
	}
	add(setup.RegionSetting, f.region)
	add(setup.KeyIDSetting, f.keyID)
	add(setup.SecretKeySetting+"-file", f.secretFile)

	for _, flag := range e.Settings {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		ownedByInit := strings.HasPrefix(name, "korvet.topics") || name == "korvet.relative-to-file"
		differsByMachine := slices.Contains([]string{"korvet.broker.id", "korvet.broker.advertised-host"}, name)
		if ownedByInit || (differsByMachine && f.kind == setup.Cluster) {
			return nil, fmt.Errorf("korvet init chooses %s itself: change it in the file afterwards", name)
		}
		settings = append(settings, setup.Setting{Name: name, Value: value})
	}
	return settings, nil
}
