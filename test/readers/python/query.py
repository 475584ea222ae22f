"""query.py CATALOG-URI SQL [ENGINE SETTINGS]: an engine's result, by default DuckDB's, as a JSON list of objects."""

import importlib
import json
import sys

uri, sql = sys.argv[1:3]
name, settings = sys.argv[3:] or ["duckdb", "{}"]
engine = importlib.import_module(f"use_{name}").Engine({"uri": uri, "token": "", "s3": None} | json.loads(settings))
print(json.dumps(engine.query(sql).to_pylist()))
