"""Usage: tools.py TOOL URL. Prints the tables, some columns of trips with their types, and a query's rows."""

import io
import sys
from importlib.resources import files
from urllib.parse import urlparse

COLUMNS = ["id", "fare", "started", "stops", "driver"]
QUERY = "SELECT id, fare, started, stops, driver FROM trips WHERE city = 'Oslo'"


def show(row) -> None:
    print(*(value.isoformat() if hasattr(value, "isoformat") else value for value in row), sep="|")


def use_connectorx(url: str) -> None:
    import polars

    tables = "SELECT table_name::text FROM information_schema.tables WHERE table_schema = 'public' ORDER BY 1"
    print(polars.read_database_uri(tables, url).to_series().to_list())
    show(polars.read_database_uri(QUERY, url).row(0))
    print(polars.read_database_uri("SELECT * FROM trips", url, partition_on="_kafka_offset", partition_num=2).height)


def use_adbc(url: str) -> None:
    import polars
    from adbc_driver_postgresql import dbapi

    with dbapi.connect(url) as connection:
        [database] = connection.adbc_get_objects(db_schema_filter="public").read_all().to_pylist()
        tables = {table["table_name"]: table for table in database["catalog_db_schemas"][0]["db_schema_tables"]}
        print(sorted(tables), "fare" in [column["column_name"] for column in tables["trips"]["table_columns"]])
        schema = connection.adbc_get_table_schema("trips")
        show(schema.field(name).type for name in ["id", "started", "stops"])
        with connection.cursor() as cursor:
            cursor.execute("SELECT km FROM trips WHERE id = $1", [2])
            show(cursor.fetchone())
    show(polars.read_database_uri(QUERY, url, engine="adbc").row(0))


def use_duckdb(url: str) -> None:
    import duckdb

    db = duckdb.connect(config={"autoinstall_known_extensions": False})
    [version] = (files("duckdb_extension_postgres_scanner") / "extensions").iterdir()
    db.load_extension(str(version / "postgres_scanner.duckdb_extension"))
    db.execute(f"ATTACH '{url}' AS korvet (TYPE postgres); USE korvet.public")
    print([name for (name,) in db.sql("SHOW TABLES").fetchall()])
    show(db.sql(QUERY).types)
    show(db.sql("SELECT id, fare, epoch(started), stops, driver FROM trips WHERE city = 'Oslo'").fetchall()[0])
    show(db.sql("SELECT count(*) FROM trips").fetchall()[0])


def use_ibis(url: str) -> None:
    import ibis

    db = ibis.connect(url)
    print(sorted(db.list_tables()))
    trips = db.table("trips")
    show(trips.schema()[name] for name in COLUMNS)
    show(trips.filter(trips.city == "Rome").group_by("city").agg(km=trips.km.sum()).execute().iloc[0])


def use_pgcli(url: str) -> None:
    from pgcli.completion_refresher import CompletionRefresher
    from pgcli.pgcompleter import PGCompleter
    from pgcli.pgexecute import PGExecute
    from pgspecial.main import PGSpecial

    executor = PGExecute(dsn=url)
    completer = PGCompleter()
    for name in ["schemata", "tables", "views", "types", "databases", "functions"]:
        CompletionRefresher.refreshers[name](completer, executor)
    tables = completer.dbmetadata["tables"]["public"]
    print(sorted(tables))
    show(tables["trips"][name].datatype for name in COLUMNS)
    for statement in [r"\dt", r"\d trips", "SELECT max(km) FROM trips"]:
        for _, rows, *_ in executor.run(statement, PGSpecial()):
            show(min(rows)[:2])


def use_django(url: str) -> None:
    import django
    from django.conf import settings
    from django.core.management import call_command
    from django.db import models

    parts = urlparse(url)
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": "korvet", "HOST": parts.hostname, "PORT": parts.port}
    settings.configure(DATABASES={"default": database}, TIME_ZONE="UTC")
    django.setup()

    source = io.StringIO()
    call_command("inspectdb", stdout=source)
    lines = [line.strip() for line in source.getvalue().splitlines()]
    print([line for line in lines if line.startswith(("db_table", "# Unable"))])
    show(sorted(line.split("(")[0] for line in lines if line.split(" ")[0] in COLUMNS))

    class Trip(models.Model):
        km = models.FloatField()
        driver = models.JSONField()

        class Meta:
            app_label = "test"
            db_table = "trips"

    show(Trip.objects.filter(driver__name="Bo").values_list("km", "driver").get())


globals()["use_" + sys.argv[1]](sys.argv[2])
