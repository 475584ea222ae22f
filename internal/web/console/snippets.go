package console

import "fmt"

type snippet struct {
	Engine string `json:"engine"`
	Code   string `json:"code"`
}

// The arguments are the catalog's URI, the login, the namespace and the table.
const (
	duckDBSnippet = `INSTALL iceberg; LOAD iceberg;
ATTACH '' AS k (TYPE iceberg,
  ENDPOINT '%s',
  %s);
SELECT * FROM k.%q.%q LIMIT 10;`

	pyIcebergSnippet = `from pyiceberg.catalog import load_catalog
catalog = load_catalog("k", type="rest",
    uri=%q%s)
table = catalog.load_table((%q, %q))
print(table.scan(limit=10).to_arrow())`

	sparkSnippet = `spark-sql \
  --packages org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:1.12.0 \
  --conf spark.sql.catalog.k=org.apache.iceberg.spark.SparkCatalog \
  --conf spark.sql.catalog.k.type=rest \
  --conf 'spark.sql.catalog.k.uri=%s' \%s
  -e ` + "'SELECT * FROM k.`%s`.`%s` LIMIT 10'"
	sparkOption = "\n  --conf spark.sql.catalog.k.%s \\"
)

// snippets query a table at the address under which the console was opened. Secrets are placeholders.
func (q *request) snippets(table string) []snippet {
	if !q.opt.Catalog {
		return nil
	}
	scheme := "http"
	if q.http.TLS != nil || q.http.Header.Get("X-Forwarded-Proto") == "https" {
		scheme = "https"
	}
	duckDB, pyIceberg, spark := "AUTHORIZATION_TYPE 'none'", "", ""
	if q.opt.Authenticated {
		duckDB, pyIceberg, spark = "CLIENT_ID 'USER', CLIENT_SECRET 'PASSWORD'", `, credential="USER:PASSWORD"`, fmt.Sprintf(sparkOption, "credential=USER:PASSWORD")
	} else if q.opt.CatalogToken {
		duckDB, pyIceberg, spark = "TOKEN 'TOKEN'", `, token="TOKEN"`, fmt.Sprintf(sparkOption, "token=TOKEN")
	}
	uri, namespace := scheme+"://"+q.http.Host+"/iceberg", q.Storage.Namespace
	return []snippet{
		{"DuckDB", fmt.Sprintf(duckDBSnippet, uri, duckDB, namespace, table)},
		{"PyIceberg", fmt.Sprintf(pyIcebergSnippet, uri, pyIceberg, namespace, table)},
		{"Spark", fmt.Sprintf(sparkSnippet, uri, spark, namespace, table)},
	}
}
