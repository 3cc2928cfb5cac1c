#!/usr/bin/env python3
"""Stores and fetches one file of random bytes with Cairn and with restic, in turns.

usage: Benchmarks/files.py CAIRN [--mib 512] [--runs 3]        (needs restic)

Every run has a new node and a new repository in one temporary folder. Cairn writes 4+2 fragments
through a server on loopback; restic writes one copy directly. Prints the seconds as JSON.
"""

import argparse
import filecmp
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path


def timed(command: list[str | Path], environment: dict[str, str], output: Path) -> float:
    """Runs a command once earlier writes are on the disk. Returns its seconds."""
    os.sync()
    start = time.monotonic()
    with output.open("wb") as file:
        subprocess.run(command, env=os.environ | environment, check=True, stdout=file)
    return time.monotonic() - start


def require_same(file: Path, copy: Path) -> None:
    if not filecmp.cmp(file, copy, shallow=False):
        sys.exit(f"error: {copy} differs from the file that was stored")


def run_cairn(cairn: Path, file: Path, folder: Path) -> dict[str, float]:
    data, output = folder / "data", folder / "output"
    serve: list[str | Path] = [cairn, "serve", "--data", data, "--listen", "127.0.0.1:0"]
    with subprocess.Popen(
        serve, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    ) as server:
        try:
            ready = next((line for line in server.stdout or [] if line.startswith("ready ")), None)
            if ready is None:
                sys.exit("error: cairn serve ended before it was ready")
            environment = {
                "CAIRN_SERVER": ready.split()[1],
                "CAIRN_WALLET": str(data / "wallets/administrator.wallet"),
            }
            put = timed([cairn, "put", "--json", file], environment, output)
            resource = json.loads(output.read_text())["resource"]
            get = timed([cairn, "get", "--raw", resource], environment, output)
        finally:
            server.terminate()
    require_same(file, output)
    return {"cairn put": put, "cairn get": get}


def run_restic(file: Path, folder: Path) -> dict[str, float]:
    environment = {
        "RESTIC_REPOSITORY": str(folder / "repository"),
        "RESTIC_CACHE_DIR": str(folder / "cache"),
        "RESTIC_PASSWORD": "benchmark",
    }
    output = folder / "output"
    timed(["restic", "init"], environment, output)
    backup = timed(["restic", "backup", file], environment, output)
    dump = timed(["restic", "dump", "latest", file], environment, output)
    require_same(file, output)
    return {"restic backup": backup, "restic dump": dump}


def main() -> None:
    parser = argparse.ArgumentParser(description="Compares cairn put with restic backup.")
    parser.add_argument("cairn", type=Path)
    parser.add_argument("--mib", type=int, default=512)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    if shutil.which("restic") is None:
        sys.exit("error: restic is not installed")
    seconds: dict[str, list[float]] = {}
    with tempfile.TemporaryDirectory() as root:
        file = Path(root) / "file"
        with file.open("wb") as output:
            for _ in range(options.mib):
                output.write(os.urandom(1 << 20))
        for _ in range(options.runs):
            with tempfile.TemporaryDirectory(dir=root) as folder:
                run = run_cairn(options.cairn.resolve(), file, Path(folder))
            with tempfile.TemporaryDirectory(dir=root) as folder:
                run |= run_restic(file, Path(folder))
            for name, taken in run.items():
                seconds.setdefault(name, []).append(round(taken, 2))
    put, backup = (statistics.median(seconds[name]) for name in ("cairn put", "restic backup"))
    print(json.dumps({"mib": options.mib, **seconds, "put / backup": round(put / backup, 2)}))


if __name__ == "__main__":
    main()
