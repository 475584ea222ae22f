"""Usage: chart.py URL. Does through Superset's API what its pages do, in a new Superset in the current folder."""

import os
import sys
from pathlib import Path

folder = Path.cwd()
settings = folder / "superset_config.py"
settings.write_text("SECRET_KEY = 'a key that only this test uses'\nWTF_CSRF_ENABLED = False\n")
os.environ |= {"SUPERSET_HOME": str(folder), "SUPERSET_CONFIG_PATH": str(settings)}

from superset import db, security_manager  # noqa: E402, because the import reads the environment
from superset.app import create_app  # noqa: E402

app = create_app()
with app.app_context():
    # This is much faster than Superset's migrations.
    security_manager.user_model.metadata.create_all(db.engine)
    app.appbuilder.add_permissions(update_perms=True)
    security_manager.sync_role_definitions()
    security_manager.add_user("admin", "A", "A", "admin@example.com", security_manager.find_role("Admin"), "secret")

client = app.test_client()
client.post("/login/", data={"username": "admin", "password": "secret"})


def call(path, body=None):
    response = client.open("/api/v1/" + path, method="POST" if body else "GET", json=body)
    assert response.status_code < 300, f"{path}: {response.status_code} {response.text}"
    return response.json


connection = {"database_name": "korvet", "sqlalchemy_uri": sys.argv[1]}
print(call("database/test_connection/", connection))
database = call("database/", connection)["id"]
print(sorted(call(f"database/{database}/schemas/")["result"]))
print([table["value"] for table in call(f"database/{database}/tables/?q=(schema_name:public)")["result"]])

table = call(f"database/{database}/table_metadata/?name=trips&schema=public")
print([(column["name"], column["type"]) for column in table["columns"] if column["name"] in ("km", "started")])

dataset = call("dataset/", {"database": database, "schema": "public", "table_name": "trips"})["id"]
columns = call(f"dataset/{dataset}")["result"]["columns"]
print(sorted(column["column_name"] for column in columns if column["is_dttm"]))
print(sorted(call(f"datasource/table/{dataset}/column/city/values/")["result"]))

days = {"columnType": "BASE_AXIS", "expressionType": "SQL", "sqlExpression": "started", "label": "started", "timeGrain": "P1D"}
query = {
    "columns": [days],
    "metrics": [{"expressionType": "SIMPLE", "aggregate": "SUM", "column": {"column_name": "km"}, "label": "km"}],
    "filters": [
        {"col": "city", "op": "IN", "val": ["Rome"]},
        {"col": "started", "op": "TEMPORAL_RANGE", "val": "2027-01-01 : 2027-02-01"},
    ],
    "orderby": [[days, True]],
}
print(call("chart/data", {"datasource": {"id": dataset, "type": "table"}, "queries": [query]})["result"][0]["data"])

sql = "SELECT city, count(*) AS n FROM trips GROUP BY city ORDER BY city"
print(call("sqllab/execute/", {"database_id": database, "schema": "public", "sql": sql})["data"])
