#!/usr/bin/env python3
"""Counts the instructions and allocations that a node spends on each kind of request.

The node runs under valgrind's callgrind. Its counts show changes of a few percent, which a clock
on a shared machine cannot. They omit the kernel, and overstate hashing on processors with SHA
extensions. Batches and timers depend on the pace, so compare only runs on an idle machine.
"""
import argparse
import http.client
import json
import os
import platform
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from servers import Cairn, cairn, run

BASELINE = Path(__file__).with_name("instructions.json")
RISE_MAX = 0.05
CLIENTS = 16
STORED = 200
PAGE = 20
FIRST_READ_ROUNDS = 24
# Until the index has flushed what was stored, which would otherwise be counted for the reads.
SETTLE_SECONDS = 11


@dataclass
class Workload:
    name: str
    paths: list[str]
    # Requests of each client.
    rounds: int
    body: bytes | None = None


def concept(system: str, code: str, display: str) -> dict[str, object]:
    return {"coding": [{"system": system, "code": code, "display": display}]}


def height(patient: str = "p") -> dict[str, object]:
    categories = "http://terminology.hl7.org/CodeSystem/observation-category"
    return dict(
        resourceType="Observation", status="final",
        category=[concept(categories, "vital-signs", "Vital signs")],
        code=concept("http://loinc.org", "8302-2", "Body height"),
        subject={"reference": f"Patient/{patient}"}, effectiveDateTime="2024-03-01T10:00:00Z",
        valueQuantity=dict(value=171.2, unit="cm", system="http://unitsofmeasure.org", code="cm"))


def bundle(method: str, url: str, resources: list[dict[str, object]]) -> bytes:
    entries = [{"resource": one, "request": {"method": method, "url": url}} for one in resources]
    return json.dumps(dict(resourceType="Bundle", type="transaction", entry=entries)).encode()


def store(node: Cairn, patient: str, count: int) -> list[str]:
    """Stores a patient with Observations, and returns their paths."""
    node.post(bundle("PUT", f"Patient/{patient}", [dict(resourceType="Patient", id=patient)]))
    answer = node.post(bundle("POST", "Observation", [height(patient)] * count)).decode()
    return [f"/fhir/{name}" for name in re.findall(r"(Observation/\w+)/_history", answer)]


def workloads(node: Cairn) -> list[Workload]:
    """Stores what the requests need, and returns the requests to count."""
    # Enough for the warm-up too, so that none is read twice.
    unread = store(node, "q", CLIENTS * (FIRST_READ_ROUNDS + FIRST_READ_ROUNDS // 4))
    return [
        Workload("livez", ["/livez"], 60),
        Workload("read", store(node, "p", STORED), 50),
        Workload("uncached read", unread, FIRST_READ_ROUNDS),
        Workload("search", [f"/fhir/Observation?patient=p&code=8302-2&_count={PAGE}"], 8),
        Workload("create", ["/fhir/Observation"], 30, json.dumps(height()).encode()),
        Workload("transaction", ["/fhir"], 1, bundle("POST", "Observation", [height()] * PAGE)),
    ]


def send(node: Cairn, headers: dict[str, str], work: Workload, rounds: int, start: int = 0) -> None:
    """Sends the paths in turn, from the one at `start` on."""
    def client(first: int) -> None:
        with closing(http.client.HTTPConnection(node.address.removeprefix("http://"), timeout=600)) as line:
            for number in range(first, first + rounds):
                path = work.paths[(start + number) % len(work.paths)]
                line.request("POST" if work.body else "GET", path, work.body, headers)
                response = line.getresponse()
                answer = response.read()
                if response.status >= 300:
                    sys.exit(f"error: {path} was answered with {response.status}: {answer[:500]!r}")

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(client, range(0, CLIENTS * rounds, rounds)))


def totals(profile: Path) -> tuple[int, int]:
    """A callgrind profile's instructions and calls of malloc."""
    instructions = allocations = 0
    mallocs: set[str] = set()
    callee = ""
    for line in profile.read_text(errors="replace").splitlines():
        if line.startswith(("fn=", "cfn=")):
            # Only the first mention of a function has its name after its number.
            callee, _, name = line.partition("=")[2].partition(" ")
            if name == "malloc":
                mallocs.add(callee)
        elif line.startswith("calls=") and callee in mallocs:
            allocations += int(line.removeprefix("calls=").split()[0])
        elif line.startswith("totals:"):
            instructions = int(line.split()[1])
    if not instructions:
        sys.exit(f"error: {profile} counts no instructions")
    return instructions, allocations


def callgrind(folder: Path) -> list[object]:
    """The command that a node runs under."""
    # Valgrind 3.19 writes to the mask of sigsuspend, and libdispatch passes a read-only one.
    run("cc", "-shared", "-fPIC", "-o", folder / "suspend.so", "-xc", "-",
        input="#include <unistd.h>\nint sigsuspend(void *ignored) { return pause(); }")
    return ["env", f"LD_PRELOAD={folder}/suspend.so", "valgrind", "--tool=callgrind",
            "--fair-sched=yes", "--instr-atstart=no", f"--callgrind-out-file={folder}/profile"]


def measure(program: str, folder: Path, keep: Path | None) -> Iterator[tuple[str, int, int]]:
    """Yields each workload's name, and its instructions and allocations a request."""
    with cairn(program, folder / "data", under=callgrind(folder)) as node:
        try:
            all_work = workloads(node)
            time.sleep(SETTLE_SECONDS)
            run("callgrind_control", "--instr=on", node.pid)
            for number, work in enumerate(all_work, 1):
                headers = node.headers()
                warm_up = max(work.rounds // 4, 1)
                send(node, headers, work, warm_up)
                run("callgrind_control", "--zero", node.pid)
                send(node, headers, work, work.rounds, start=CLIENTS * warm_up)
                run("callgrind_control", "--dump", node.pid)
                profile, requests = folder / f"profile.{number}", work.rounds * CLIENTS
                if keep:
                    keep.mkdir(parents=True, exist_ok=True)
                    shutil.copy(profile, keep / f"{work.name}.callgrind")
                instructions, allocations = totals(profile)
                yield work.name, instructions // requests, allocations // requests
        finally:
            # An orderly shutdown is slow under valgrind, and the data is thrown away.
            os.kill(node.pid, signal.SIGKILL)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cairn", help="the optimised program")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the profiles here")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true",
                      help=f"fail if a count is {RISE_MAX:.0%}% above {BASELINE.name}")
    mode.add_argument("--record", action="store_true", help=f"write the counts to {BASELINE.name}")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    if not shutil.which("valgrind"):
        sys.exit("error: valgrind is not installed")
    if "quick" in run(options.cairn, "--version"):
        sys.exit("error: this is a quick build\nhint: count .build/release/cairn, from make build")
    recorded: dict[str, dict[str, int]] = json.loads(BASELINE.read_text())
    baseline = recorded.get(platform.machine(), {})
    counts: dict[str, int] = {}
    with tempfile.TemporaryDirectory() as folder:
        for name, count, allocations in measure(os.path.realpath(options.cairn), Path(folder), options.keep):
            counts[name] = count
            change = f"{count / baseline[name] - 1:+.1%}" if name in baseline else "no baseline"
            print(f"{name}: {count:,} instructions ({change}), {allocations:,} allocations", flush=True)
    if options.record:
        BASELINE.write_text(json.dumps(recorded | {platform.machine(): counts}, indent=2) + "\n")
    risen = [name for name in baseline if counts[name] > baseline[name] * (1 + RISE_MAX)]
    if options.check and risen:
        sys.exit(f"error: more than {RISE_MAX:.0%} above the baseline: {', '.join(risen)}\n"
                 "hint: repeat on an idle machine with --keep, and compare the profiles")


if __name__ == "__main__":
    main()
