"""ClickHouse inside Python (chdb)."""

import atexit
import io
import os

import chdb
import pyarrow as pa
from chdb import session

import filters
import rows

ALL = ", ".join(f"`{c}`" for c in rows.COLUMNS)


class Engine:
    def __init__(self, settings):
        self.settings = settings
        os.chdir("/")  # it reads local files below its working directory only
        self.session = session.Session()
        self.session.query("SET allow_database_iceberg = 1, session_timezone = 'UTC', output_format_arrow_string_as_string = 0")
        self.version = str(self.session.query("SELECT version()", "TSVRaw")).strip()
        options = ["catalog_type = 'rest'", "warehouse = 'korvet'", f"vended_credentials = {int(settings['vended'])}"]
        if settings["token"]:
            options.append(f"auth_header = 'Authorization: Bearer {settings['token']}'")
        if settings["uri"]:
            self.session.query(f"CREATE DATABASE korvet ENGINE = DataLakeCatalog('{settings['uri']}') SETTINGS {', '.join(options)}")
            # A temporary session ends by dropping its databases' tables, and repeats each refused request for a minute.
            atexit.register(self.session.query, "DETACH DATABASE korvet")

    def query(self, sql):
        return pa.ipc.open_stream(io.BytesIO(self.session.query(sql, "ArrowStream").bytes())).read_all()

    def read(self, table, snapshot):
        at = f" SETTINGS iceberg_snapshot_id = {snapshot}" if snapshot else ""
        return self.query(f"SELECT {ALL} FROM korvet.`{rows.qualified(table)}`{at}")

    def read_partition(self, table, partition):
        return self.query(f"SELECT {ALL} FROM korvet.`korvet.{table}` WHERE `partition` = {partition}")

    def by_path(self, location, metadata):
        name = metadata.rpartition("/")[2]
        pick = f"SETTINGS iceberg_metadata_file_path = 'metadata/{name}'"
        s3 = self.settings["s3"]
        if s3:
            source = f"icebergS3('{s3['endpoint']}/{location.removeprefix('s3://')}', '{s3['id']}', '{s3['secret']}', {pick})"
        else:
            source = f"icebergLocal('{location.removeprefix('file://')}', {pick})"
        return self.query(f"SELECT {ALL} FROM {source}")

    def select(self, table: str, columns: list[str]) -> list[dict]:
        names = ", ".join(f"`{c}`" for c in columns)
        return self.query(f"SELECT {names} FROM korvet.`{rows.qualified(table)}`").to_pylist(maps_as_pydicts="strict")

    def offsets(self, table: str) -> list[int]:
        """With one thread, a stream reads several files."""
        sql = f"SELECT `offset` FROM korvet.`{rows.qualified(table)}` ORDER BY `offset` SETTINGS max_threads = 1"
        return self.query(sql).column("offset").to_pylist()

    def where(self, table: str, condition: filters.Filter) -> list[tuple[int, int]]:
        sql = condition.sql(f"korvet.`{rows.qualified(table)}`", timestamptz="toDateTime64('{}', 6, 'UTC')", date="toDate32('{}')")
        if "." in condition.column:  # it cannot read a subcolumn from the files of an earlier schema
            column, name = condition.column.split(".")
            sql = sql.replace(f'"{column}"."{name}"', f"identity({column}).{name}")
        return [tuple(map(int, line.split())) for line in self.session.query(sql, "TSV").bytes().splitlines()]

    def find(self, table, time):
        found = self.query(f"SELECT `partition`, `offset` FROM korvet.`korvet.{table}` WHERE timestamp = toDateTime64('{time}', 6, 'UTC')")
        return rows.positions(found)
