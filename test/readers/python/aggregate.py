"""aggregate.py CATALOG-URI DIRECTORY: DuckDB's results and times on the table sales, and on its own Parquet file of the typed columns."""

import statistics
import sys
import time

import use_duckdb

uri, directory = sys.argv[1:]
engine = use_duckdb.Engine({"uri": uri, "token": "", "s3": None})
sources = {"table": "korvet.korvet.sales", "Parquet": f"'{directory}/plain.parquet'"}
engine.query(f"COPY (SELECT amount, shop FROM {sources['table']}) TO {sources['Parquet']} (COMPRESSION zstd)")
for query in ("SELECT sum(amount) FROM {}", "SELECT shop.region, sum(amount) FROM {} GROUP BY 1 ORDER BY 1"):
    results, times = {}, {name: [] for name in sources}
    for _ in range(11):
        for name, source in sources.items():
            began = time.perf_counter()
            results[name] = engine.query(query.format(source))
            times[name].append(time.perf_counter() - began)
    if results["table"] != results["Parquet"]:
        sys.exit(f"{query}: the results differ: {results}")
    print(query, {name: f"{1000 * statistics.median(list_):.0f} ms" for name, list_ in times.items()})
