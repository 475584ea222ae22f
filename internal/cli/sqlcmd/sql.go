// Package sqlcmd implements korvet sql, which runs queries in DuckDB or on a broker.
package sqlcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/duckdb"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
)

// sqlKafkaTimeout is how long requests to the Kafka port may hold a query up.
const sqlKafkaTimeout = 3 * time.Second

type sqlFlags struct {
	broker                 connection.Flags
	catalog                string
	files                  []string
	csv, json, spreadsheet bool
}

// New returns korvet sql.
func New(e *process.Env) *cobra.Command {
	var f sqlFlags
	cmd := &cobra.Command{
		Use:   "sql [QUERY]",
		Short: "Query topics with DuckDB",
		Long: `Run DuckDB on the live tables, which have every committed record of the tiered topics. Without a query
or --file, DuckDB prompts for statements or reads them from standard input. The exit status is DuckDB's.

It uses the duckdb in PATH, or the one from 'korvet duckdb install' if the first is missing, too old or lacks its
extensions. Without either, the broker runs the queries.

Queries can use the cluster's views. The statements about those, such as CREATE VIEW, CREATE MATERIALIZED VIEW and
SHOW VIEWS, run on the broker, and work everywhere but at the prompt. CREATE TEMP VIEW lasts for one run.

For S3, DuckDB uses what the catalog vends, its own secrets, or $AWS_ACCESS_KEY_ID, $AWS_SECRET_ACCESS_KEY, $AWS_REGION
and $AWS_ENDPOINT_URL. Without keys, or for a directory that you cannot read, the broker serves the files, read-only.
A DELETE prefers your own key to a vended one, and also takes it from korvet.yml.`,
		Example: `  korvet sql 'SELECT city, count(*) FROM trips GROUP BY city'
  korvet sql "CREATE VIEW long_trips AS FROM trips WHERE km > 100"
  korvet sql --profile production --spreadsheet --file report.sql > report.csv`,
		Args: oneQuery,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), e, args) },
	}
	flags := cmd.Flags()
	f.broker.Define(flags)
	flags.StringVar(&f.catalog, "catalog", "",
		"`URL` of a broker's HTTP port (default: $"+config.RegistryVariable+", the profile's schema registry, "+
			"or else the broker is asked)")
	flags.StringArrayVarP(&f.files, "file", "f", nil,
		"run the statements in this `file` until one fails; - is standard input; repeatable")
	flags.BoolVar(&f.csv, "csv", false, "print DuckDB's CSV, for programs; for a spreadsheet, use --spreadsheet")
	flags.BoolVar(&f.spreadsheet, "spreadsheet", false, "print CSV with empty nulls, keys and values as text, and no formulas")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

// leadingComment matches an argument that starts with "--" and is no flag, because it has a space in its name or
// several lines.
var leadingComment = regexp.MustCompile(`^--([^=]*\s|.*[\r\n]\s*\S)`)

// ProtectComments puts a space before a query that begins with a comment, so that it is not parsed as a flag.
func ProtectComments(root *cobra.Command, args []string) []string {
	cmd, _, err := root.Find(args)
	if err != nil || cmd.Name() != "sql" {
		return args
	}

	args = slices.Clone(args)
	for i, arg := range args {
		if leadingComment.MatchString(arg) {
			args[i] = " " + arg
		}
	}
	return args
}

// namesFile reports whether an argument is the name of a saved query instead of a query.
func namesFile(arg string) bool {
	_, err := os.Stat(arg)
	return strings.HasSuffix(strings.ToLower(arg), ".sql") && (err == nil || len(strings.Fields(arg)) == 1)
}

func oneQuery(_ *cobra.Command, args []string) error {
	switch {
	case len(args) > 1:
		return usage.Errorf("give the query as one argument, in quotes")
	case len(args) == 1 && strings.TrimSpace(args[0]) == "":
		return usage.Errorf("the query is empty")
	}
	return nil
}

func (f *sqlFlags) format() (duckdb.Format, error) {
	switch {
	case f.csv && f.json:
		return "", errors.New("give --csv or --json, not both")
	case f.spreadsheet && f.json:
		return "", errors.New("give --spreadsheet or --json, not both")
	case f.spreadsheet:
		return duckdb.Spreadsheet, nil
	case f.csv:
		return duckdb.CSV, nil
	case f.json:
		return duckdb.JSON, nil
	}
	return "", nil
}

func (f *sqlFlags) run(ctx context.Context, e *process.Env, args []string) error {
	format, err := f.format()
	if err != nil {
		return usage.Error(err)
	}
	session := duckdb.Session{
		Format: format, Vars: e.Vars, In: e.In, Out: e.RawOut, Err: e.Err, Warn: e.Warn,
		InIsTerminal: output.IsTerminal(e.In), OutIsTerminal: output.IsTerminal(e.RawOut),
	}

	files := slices.DeleteFunc(f.files, func(name string) bool { return name == "" })
	switch {
	case len(args) > 0 && len(files) > 0:
		return usage.Errorf("give a query or --file, not both")
	case len(args) > 0 && namesFile(args[0]):
		files = args
	case len(args) > 0:
		session.Query = args[0]
	}

	session.Bail = len(files) > 0
	for _, name := range files {
		if name != "-" {
			file, err := os.Open(name)
			if err != nil {
				return fmt.Errorf("read statements: %w", err)
			}
			defer file.Close()
			session.Files = append(session.Files, file)
		} else if len(files) > 1 { // Alone, standard input goes to DuckDB as it does without --file.
			session.Files = append(session.Files, e.In)
		}
	}

	if f.spreadsheet && session.Prompts() {
		return usage.Errorf("--spreadsheet needs a query or --file")
	}
	return f.runSession(ctx, e, session)
}

func (f *sqlFlags) runSession(ctx context.Context, e *process.Env, session duckdb.Session) (err error) {
	session.Catalog, err = f.openCatalog(ctx, e)
	if err != nil {
		return withCatalogAdvice(err)
	}
	namespace, live, err := session.Catalog.Namespace(ctx)
	if err != nil {
		return withCatalogAdvice(err)
	}
	if !live {
		e.Warn("this catalog has no live tables, so queries lack the records that are not yet copied")
	}

	session.Namespace = namespace
	onBroker, err := chooseEngine(ctx, e, &session)
	if err != nil {
		return err
	} else if onBroker {
		return session.RunOnBroker(ctx)
	}

	session.Explain = func(table string) string { return f.explainMissing(context.WithoutCancel(ctx), e, table) }
	session.ConfiguredStore = func(location string) objstore.S3 { return configuredStore(e, location) }
	status, err := session.Run(ctx)
	if err == nil && status != 0 {
		return ChildStatus(status)
	}
	return err
}

// tryKafka uses the cluster's Kafka port. Queries can do without it, so a failure is not reported.
func (f *sqlFlags) tryKafka(ctx context.Context, e *process.Env, use func(context.Context, *kgo.Client)) {
	if !f.broker.Named && f.broker.GivenHTTPAddress(e, f.catalog) != "" {
		return // The broker at the default address may belong to another cluster than the catalog.
	}

	_ = f.broker.WithClient(ctx, "korvet-sql", sqlKafkaTimeout, func(ctx context.Context, client *kgo.Client) error {
		use(ctx, client)
		return nil
	})
}

// pingSeeds sends a request to each broker that the user has named.
func pingSeeds(ctx context.Context, client *kgo.Client) {
	var pings sync.WaitGroup
	for _, broker := range client.SeedBrokers() {
		pings.Go(func() { _, _ = broker.Request(ctx, kmsg.NewPtrApiVersionsRequest()) })
	}
	pings.Wait()
}

// explainMissing returns advice if a missing table's name is that of a topic without a table, and "" otherwise.
func (f *sqlFlags) explainMissing(ctx context.Context, e *process.Env, table string) (advice string) {
	f.tryKafka(ctx, e, func(ctx context.Context, client *kgo.Client) {
		admin := kadm.NewClient(client)
		for _, topic := range topics.ByTableName(ctx, admin)[metadata.TableName(table)] {
			settings, err := topics.Settings(ctx, admin, topic)
			if err == nil && !topics.HasTable(settings) {
				advice = topics.NoTableAdvice(topic, "json") + " (or schema, debezium or raw)"
				break
			}
		}
	})
	return advice
}

func (f *sqlFlags) openCatalog(ctx context.Context, e *process.Env) (*duckdb.Catalog, error) {
	port, err := f.broker.LocateHTTP(ctx, e, "--catalog", f.catalog)
	if err != nil {
		return nil, err
	}
	address, err := port.Find(ctx)
	if err != nil {
		return nil, err
	}

	// Ctrl-C ends ctx, but in DuckDB it ends only a statement, so logins must go on.
	client, authorize, err := f.broker.HTTPClient(context.WithoutCancel(ctx), e, address)
	if err != nil {
		return nil, usage.Error(err)
	}
	return &duckdb.Catalog{
		URL: duckdb.CatalogURL(*address), Client: client, Authorize: authorize,
		PingKafka: func(ctx context.Context) { f.tryKafka(ctx, e, pingSeeds) },
	}, nil
}

// withCatalogAdvice adds what to do about a failed request to the catalog.
func withCatalogAdvice(err error) error {
	const name = "name a broker's HTTP port with --catalog or a profile"
	refusal, responded := errors.AsType[*duckdb.Refusal](err)
	switch {
	case !responded && errors.As(err, new(*url.Error)):
		return fmt.Errorf("%w; %s", err, name)
	case responded && refusal.Status == http.StatusUnauthorized:
		return fmt.Errorf("%w; log in with a profile, --command-config or the --sasl flags "+
			"(--sasl-token-file for a token; a Kerberos ticket does not count here)", err)
	case responded && refusal.Status == http.StatusNotFound:
		return fmt.Errorf("%w; the broker needs korvet.storage.remote.path and an enabled catalog, or else %s", err, name)
	}
	return err
}

// ChildStatus is the exit status of a program that the command ran, and that has reported its own failure.
type ChildStatus int

func (s ChildStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }
