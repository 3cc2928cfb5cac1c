"""Loads extracts into DuckDB and pandas with their default options; see check-extract.sh."""

import hashlib
import json
import pathlib
import sys
import tempfile
import zipfile

import duckdb
import pandas


def check(folder: pathlib.Path) -> None:
    """Both must find the manifest's rows and columns, and every key must join."""
    manifest = json.loads((folder / "manifest.json").read_text())
    database = duckdb.connect()
    tables = {}
    for file in manifest["files"]:
        path = folder / file["name"]
        assert hashlib.sha256(path.read_bytes()).hexdigest() == file["sha256"], path.name
        is_csv = manifest["format"] == "csv"
        frame = pandas.read_csv(path) if is_csv else pandas.read_json(path, lines=True)
        database.execute(f"create table \"{path.stem}\" as from '{path}'")
        table = database.table(path.stem)
        assert len(frame) == len(table) == file["rows"], path.name
        # NDJSON without rows has no column names.
        if is_csv or file["rows"]:
            assert list(frame.columns) == table.columns == file["columns"], path.name
            tables[path.stem] = file["columns"]
    for name, columns in tables.items():
        for target in ("patient", "encounter"):
            if f"{target}_id" in columns and target in tables:
                orphans = f'from "{name}" where {target}_id not in (select id from {target})'
                assert len(database.sql(orphans)) == 0, f"{name}.{target}_id"
    print(f"{len(manifest['files'])} tables load")


for archive in sys.argv[1:]:
    with tempfile.TemporaryDirectory() as scratch, zipfile.ZipFile(archive) as opened:
        opened.extractall(scratch)
        check(pathlib.Path(scratch))
