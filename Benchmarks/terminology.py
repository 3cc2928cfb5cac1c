#!/usr/bin/env python3
"""Imports ICD-10-CM into a new node, and times a type-ahead request for each key of some entries.

usage: Benchmarks/terminology.py CAIRN [RELEASE]
"""
import json
import statistics
import sys
import tempfile
import time
from pathlib import Path

from servers import Cairn, cairn, run

ROUNDS = 3
ENTRIES = {
    "names": ["type 2 diabetes with neuropathy", "unspecified fracture of right radius initial",
              "malignant neoplasm of left breast", "pneumonia", "other specified disorders"],
    "typos": ["diabtes melitus", "fractrue of rigth femur", "pnuemonia", "hypertenshun",
              "apendisitis", "qwertzuiop asdfghjkl"],
    "codes": ["S52.501A", "e119", "T36.0X5A"],
}


def milliseconds(node: Cairn, path: str, body: bytes | None = None) -> float:
    node.headers()
    start = time.perf_counter()
    status, answer = node.request(path, body)
    if status != 200:
        sys.exit(f"{path} was answered with {status}: {answer[:500]!r}")
    return (time.perf_counter() - start) * 1000


def report(name: str, times: list[float]) -> None:
    print(f"{name}: {len(times)} requests, median {statistics.median(times):.1f} ms, "
          f"p95 {statistics.quantiles(times, n=20)[-1]:.1f} ms, max {max(times):.1f} ms")


def main(program: str, release: str = "") -> None:
    release = release or run(Path(__file__).parent / "../Scripts/icd-10-cm.sh").strip()
    with tempfile.TemporaryDirectory() as folder, cairn(program, Path(folder) / "data") as node:
        start = time.perf_counter()
        imported = run(program, "terminology", "import", release, "--server", node.address,
                       "--wallet", node.data / "wallets/administrator.wallet")
        size = sum(file.stat().st_size for file in (node.data / "terminology").iterdir())
        print(f"{imported.strip()}, in {time.perf_counter() - start:.1f} s; {size / 1e6:.0f} MB")
        report("no search", [milliseconds(node, "/api/v1/terminologies") for _ in range(100)])
        for name, entries in ENTRIES.items():
            bodies = [json.dumps({"text": entry[:end], "kind": "diagnosis"}).encode()
                      for entry in entries * ROUNDS for end in range(2, len(entry) + 1)]
            report(name, [milliseconds(node, "/api/v1/terms/search", body) for body in bodies])


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
