"""baseline.py CATALOG TABLE FOLDER: copies a table's live rows to an Iceberg table whose data files DuckDB writes.

Each data file becomes one file with the same partition and order of rows. The copy has no delete files. Its metadata
is FOLDER/metadata/v1.metadata.json, and the source's is saved as FOLDER/source.metadata.json. Prints both tables' sizes.
"""

import json
import sys
import uuid
from collections import defaultdict
from pathlib import Path

import duckdb
import pyarrow.parquet as pq
from pyiceberg import manifest
from pyiceberg.catalog import load_catalog
from pyiceberg.io import pyarrow as arrow_io
from pyiceberg.types import ListType, StructType

SNAPSHOT = 1


def local(location):
    return location.removeprefix("file://")


def field_ids(fields):
    """Returns the value of DuckDB's option FIELD_IDS."""
    ids = {}
    for field in fields:
        children = []
        if isinstance(field.field_type, StructType):
            children = field.field_type.fields
        elif isinstance(field.field_type, ListType):
            children = [field.field_type.element_field]
        ids[field.name] = {"__duckdb_field_id": field.field_id, **field_ids(children)}
    return ids


def rewrite(table, task, path):
    source = task.file.file_path
    rows = f"FROM read_parquet('{local(source)}', hive_partitioning = false)"
    if task.delete_files:
        deletes = [local(file.file_path) for file in task.delete_files]
        dead = f"SELECT pos FROM read_parquet({deletes}) WHERE file_path = '{source}'"
        rows += f" WHERE file_row_number NOT IN ({dead}) ORDER BY file_row_number"

    ids = field_ids(table.schema().fields)
    duckdb.execute(f"COPY ({rows}) TO '{path}' (COMPRESSION zstd, PARQUET_VERSION v2, FIELD_IDS {ids})")

    statistics = arrow_io.data_file_statistics_from_parquet_metadata(
        pq.read_metadata(path), arrow_io.compute_statistics_plan(table.schema(), {}), arrow_io.parquet_path_to_id_mapping(table.schema()))
    return manifest.DataFile.from_args(
        content=manifest.DataFileContent.DATA, file_path=f"file://{path}", file_format=manifest.FileFormat.PARQUET,
        partition=task.file.partition, file_size_in_bytes=path.stat().st_size, **statistics.to_serialized_dict())


def write_manifests(table, files_by_spec, folder):
    """Returns the location of the manifest list."""
    manifests = []
    for spec, files in files_by_spec.items():
        output = table.io.new_output(f"file://{folder}/metadata/manifest-{spec}.avro")
        with manifest.write_manifest(2, table.specs()[spec], table.schema(), output, SNAPSHOT, "deflate") as writer:
            for file in files:
                writer.add(manifest.ManifestEntry.from_args(status=manifest.ManifestEntryStatus.ADDED, snapshot_id=SNAPSHOT, data_file=file))
        manifests.append(writer.to_manifest_file())

    output = table.io.new_output(f"file://{folder}/metadata/list.avro")
    with manifest.write_manifest_list(2, output, SNAPSHOT, None, 1, "deflate") as writer:
        writer.add_manifests(manifests)
    return output.location


def write_metadata(table, manifest_list, folder):
    source = table.metadata.model_dump_json()
    (folder / "source.metadata.json").write_text(source)

    moment = {"snapshot-id": SNAPSHOT, "timestamp-ms": table.metadata.last_updated_ms}
    snapshot = moment | {
        "sequence-number": 1, "schema-id": table.schema().schema_id, "manifest-list": manifest_list, "summary": {"operation": "append"},
    }
    metadata = json.loads(source) | {
        "table-uuid": str(uuid.uuid4()), "location": f"file://{folder}", "properties": {}, "metadata-log": [],
        "current-snapshot-id": SNAPSHOT, "snapshots": [snapshot], "snapshot-log": [moment], "last-sequence-number": 1,
        "refs": {"main": {"snapshot-id": SNAPSHOT, "type": "branch"}},
    }
    (folder / "metadata/v1.metadata.json").write_text(json.dumps(metadata))


def main(catalog, name, folder):
    duckdb.execute("SET enable_progress_bar = false")
    table = load_catalog("korvet", type="rest", uri=catalog).load_table(name)
    tasks = list(table.scan().plan_files())
    (folder / "data").mkdir(parents=True)
    (folder / "metadata").mkdir()

    files_by_spec = defaultdict(list)
    for number, task in enumerate(tasks):
        files_by_spec[task.file.spec_id].append(rewrite(table, task, folder / f"data/{number}.parquet"))
    write_metadata(table, write_manifests(table, files_by_spec, folder), folder)

    copies = [file for files in files_by_spec.values() for file in files]
    rows = sum(file.record_count for file in copies)
    json.dump({
        "Rows": rows,
        "DeadRows": sum(task.file.record_count for task in tasks) - rows,
        "Files": len(tasks),
        "DeleteFiles": len({file.file_path for task in tasks for file in task.delete_files}),
        "Bytes": sum(task.file.file_size_in_bytes for task in tasks),
        "BaselineBytes": sum(file.file_size_in_bytes for file in copies),
    }, sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], Path(sys.argv[3]))
