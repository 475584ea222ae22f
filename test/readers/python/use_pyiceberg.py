"""PyIceberg: plans and reads by itself; its deletes rewrite files."""

from time import sleep

import pyarrow as pa
import pyiceberg
from pyiceberg.catalog import load_catalog
from pyiceberg.expressions import And, EqualTo, GreaterThanOrEqual, IsNull, LessThan
from pyiceberg.table import StaticTable

import filters
import rows


def s3_properties(settings):
    """The properties of a store that is read without a catalog."""
    s3 = settings["s3"]
    if not s3:
        return {}
    return {
        "s3.endpoint": s3["endpoint"],
        "s3.region": "us-east-1",
        "s3.access-key-id": s3["id"],
        "s3.secret-access-key": s3["secret"],
        "s3.path-style-access": "true",
    }


class Engine:
    def __init__(self, settings):
        self.settings = settings
        self.version = pyiceberg.__version__
        self.seen = {}

    def table(self, name):
        properties = {"type": "rest", "uri": self.settings["uri"]}
        if self.settings["token"]:
            properties["token"] = self.settings["token"]
        if self.settings.get("credential"):
            properties["credential"] = self.settings["credential"]
        return load_catalog("korvet", **properties).load_table(rows.qualified(name))

    def read(self, table, snapshot):
        return self.table(table).scan(selected_fields=rows.COLUMNS, snapshot_id=snapshot).to_arrow()

    def read_partition(self, table, partition):
        return self.table(table).scan(EqualTo("partition", partition), selected_fields=rows.COLUMNS).to_arrow()

    def by_path(self, location, metadata):
        return StaticTable.from_metadata(metadata, s3_properties(self.settings)).scan(selected_fields=rows.COLUMNS).to_arrow()

    def select(self, table: str, columns: list[str]) -> list[dict]:
        return self.table(table).scan(selected_fields=tuple(columns)).to_arrow().to_pylist(maps_as_pydicts="strict")

    def new_rows(self, table: str, recipe: str, column: str) -> list:
        """Runs the guide's recipe, and returns a column's sorted values."""
        defined = {}
        exec(recipe, defined)
        return sorted(defined["new_rows"](self.table(table), self.seen)[column].to_pylist())

    def appended(self, table: str, after: int) -> list[tuple[int, int]]:
        return rows.positions(self.table(table).incremental_append_scan(from_snapshot_id_exclusive=after).to_arrow())

    def inspect(self, table: str) -> None:
        """Reads every metadata table."""
        tables = self.table(table).inspect
        for name in dir(type(tables)):
            if not name.startswith("_"):
                getattr(tables, name)()

    def where(self, table: str, condition: filters.Filter) -> list[tuple[int, int]]:
        compare = {"=": EqualTo, "<": LessThan, ">=": GreaterThanOrEqual}.get(condition.op)
        test = compare(condition.column, condition.value()) if compare else IsNull(condition.column)
        return rows.positions(self.table(table).scan(test, selected_fields=("partition", "offset")).to_arrow())

    def find(self, table, time):
        found = self.table(table).scan(EqualTo("timestamp", time.replace(" ", "T") + "+00:00"), selected_fields=("partition", "offset")).to_arrow()
        return rows.positions(found)

    def delete(self, table, partition, low, high):
        self.table(table).delete(And(EqualTo("partition", partition), And(GreaterThanOrEqual("offset", low), LessThan("offset", high))))

    def insert(self, table):
        there = self.table(table)
        there.append(there.scan(limit=1).to_arrow().cast(there.schema().as_arrow()))

    def overwrite(self, table, changed, overtaken=False):
        """Overwrites one row with itself or with another key. If overtaken, it commits only after a copy has."""
        there = self.table(table)
        one = And(EqualTo("partition", 0), EqualTo("offset", 1))
        row = there.scan(one).to_arrow().cast(there.schema().as_arrow())
        if changed:
            row = row.set_column(row.column_names.index("key"), row.schema.field("key"), pa.array([b"changed"] * len(row), row.schema.field("key").type))
        read = there.current_snapshot().snapshot_id
        with there.transaction() as change:
            change.overwrite(row, overwrite_filter=one)
            while overtaken and self.table(table).current_snapshot().snapshot_id == read:
                sleep(0.2)
        if overtaken and "korvet.replayed" not in there.current_snapshot().summary.additional_properties:
            raise RuntimeError("Commit failed at first, and was not replayed")

    def maintain(self, table):
        there = self.table(table)
        there.maintenance.expire_snapshots().by_id(there.snapshots()[0].snapshot_id).commit()

    def drop(self, table):
        load_catalog("korvet", type="rest", uri=self.settings["uri"]).drop_table(f"korvet.{table}")

    def create(self, table):
        load_catalog("korvet", type="rest", uri=self.settings["uri"]).create_table(f"korvet.{table}", pa.schema([("a", pa.int32())]))
