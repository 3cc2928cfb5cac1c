#!/usr/bin/env python3
"""Measures what a node's work costs, and multiplies that by the workloads of the sizing section.

The node is the second of two members on local ordering. A relay counts its peer traffic, with TLS
and without TCP/IP headers. Disk is the growth of its files from one compaction of the state to the
next, without log and cache. What an idle run costs is subtracted. Prints the tables of that section,
which is in docs/operations/consortium.md.
"""
import argparse
import json
import os
import re
import select
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from postgres import Synthea, compact, resources
from servers import Cairn, cairn, run

IDLE_SECONDS = 11
SETTLE_SECONDS = 1
# Each restart flushes a file of the state, and RocksDB compacts thirty
# (KeyValueOptions.apartNewFilesMax).
RESTARTS = 30
DAY_SECONDS = 86_400
# The assumed workloads.
PRACTICE_WRITES, HOSPITAL_WRITES = 2_000, 100_000
PRACTICES, HOSPITALS = 50, 5
READS_PER_WRITE = 10
BUSIEST_HOUR_SHARE = 0.2
REGION_WRITES = PRACTICES * PRACTICE_WRITES + HOSPITALS * HOSPITAL_WRITES


class Cost(NamedTuple):
    cpu_seconds: float
    disk_bytes: float
    peer_bytes: float


class Relay(socketserver.ThreadingTCPServer):
    """Forwards to a port on loopback, and counts the bytes of both directions."""

    daemon_threads = True

    def __init__(self, target: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.target = target
        self.sizes: list[int] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, near: object, _: object) -> None:
        assert isinstance(near, socket.socket)
        with suppress(ConnectionError), socket.create_connection(("127.0.0.1", self.target)) as far:
            for end in near, far:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select([near, far], [], [])[0]:
                    if not (data := end.recv(1 << 16)):
                        return
                    self.sizes.append(len(data))
                    (far if end is near else near).sendall(data)


def expect(node: Cairn, path: str, body: str | None = None) -> bytes:
    status, answer = node.request(path, body.encode() if body else None)
    if status not in (200, 201):
        sys.exit(f"{path} was answered with {status}: {answer[:500]!r}")
    return answer


def register(node: Cairn) -> str:
    answer = expect(node, "/fhir/Patient?wait=final", '{"resourceType":"Patient","active":true}')
    return f"Patient/{json.loads(answer)['id']}"


class Site:
    """The member that is measured. Its node runs only during a measurement."""

    def __init__(self, founder: Cairn, relay: Relay) -> None:
        self.program, self.data, self.relay = founder.program, founder.data.parent / "site", relay
        invite = [self.program, "network", "invite", "--wait", "--yes", "--server", founder.address,
                  "--wallet", str(founder.data / "wallets/administrator.wallet")]
        with subprocess.Popen(invite, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              text=True) as inviter:
            try:
                link = next(line for line in inviter.stdout or [] if line.startswith("https://"))
                link = link.strip().replace(f":{relay.target}", f":{relay.server_address[1]}", 1)
                with cairn(self.program, self.data, "--member", "Site", "--join", link) as node:
                    self.patient, self.founders_patient = register(node), register(founder)
            finally:
                inviter.terminate()
        self.disk_bytes = self.compacted_bytes()

    def compacted_bytes(self) -> int:
        """The least size over some restarts. Until a compaction, the state keeps superseded rows,
        which in a small sample outweigh the data."""
        sizes: list[int] = []
        for _ in range(RESTARTS):
            with cairn(self.program, self.data) as node:
                register(node)
                time.sleep(SETTLE_SECONDS)
            usage = run("du", "-sb", "--exclude=log", "--exclude=cache", self.data)
            sizes.append(int(usage.split()[0]))
        return min(sizes)

    def observe(self, work: Callable[[Cairn], object]) -> tuple[Cost, float, str]:
        """Runs the node for this work: the total cost, the seconds and the peak memory."""
        with cairn(self.program, self.data) as node:
            register(node)  # Returns once the node is connected.
            time.sleep(SETTLE_SECONDS)
            cpu, traffic, start = node.cpu_seconds(), sum(self.relay.sizes), time.monotonic()
            work(node)
            time.sleep(SETTLE_SECONDS)
            cpu, traffic = node.cpu_seconds() - cpu, sum(self.relay.sizes) - traffic
            seconds = time.monotonic() - start
            peak = re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{node.pid}/status").read_text())[0]
        before, self.disk_bytes = self.disk_bytes, self.compacted_bytes()
        return Cost(cpu, self.disk_bytes - before, traffic), seconds, size(int(peak) * 1024)

    def measure_idle(self) -> Cost:
        """CPU and traffic of an idle second, and the disk that the restarts take."""
        total, seconds, peak = self.observe(lambda _: time.sleep(IDLE_SECONDS))
        idle = Cost(total.cpu_seconds / seconds, total.disk_bytes, total.peer_bytes / seconds)
        row("Idle seconds", f"{seconds:.0f}", rounded(idle.cpu_seconds * 1000), "",
            size(idle.peer_bytes * 1000), peak)
        return idle

    def measure(self, idle: Cost, name: str, count: int, work: Callable[[Cairn], object]) -> Cost:
        """The cost of one of the `count` units of this work."""
        total, seconds, peak = self.observe(work)
        base = Cost(idle.cpu_seconds * seconds, idle.disk_bytes, idle.peer_bytes * seconds)
        cost = Cost(*(max(0, whole - part) / count for whole, part in zip(total, base)))
        row(name, f"{count:,}", rounded(cost.cpu_seconds * 1000), size(cost.disk_bytes * 1000),
            size(cost.peer_bytes * 1000), peak)
        return cost


def rounded(value: float) -> str:
    return f"{float(f'{value:.2g}'):g}"


def size(count: float) -> str:
    power = max((power for power in range(5) if count >= 1000 ** power), default=0)
    return f"{rounded(count / 1000 ** power)} {['B', 'kB', 'MB', 'GB', 'TB'][power]}"


def row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def heading(*cells: str) -> None:
    print()
    row(*cells)
    row(*["---"] * len(cells))


def project(write: Cost, foreign: Cost, read: Cost, idle: Cost) -> None:
    def day(own: int, others: int, nodes: int) -> Cost:
        reads, seconds = own * READS_PER_WRITE, nodes * DAY_SECONDS
        return Cost(
            own * write.cpu_seconds + others * foreign.cpu_seconds + reads * read.cpu_seconds,
            own * write.disk_bytes + others * foreign.disk_bytes + reads * read.disk_bytes,
            own * write.peer_bytes + others * foreign.peer_bytes + seconds * idle.peer_bytes)

    region, members = REGION_WRITES, PRACTICES + HOSPITALS
    heading("Calculated", "Cores in the busiest hour", "Disk a year", "Peer traffic a day")
    for name, own, others, nodes in [
            ("Practice, in a quiet network", PRACTICE_WRITES, 0, 1),
            ("Hospital, in a quiet network", HOSPITAL_WRITES, 0, 1),
            ("Practice in the region", PRACTICE_WRITES, region - PRACTICE_WRITES, 1),
            ("Hospital in the region", HOSPITAL_WRITES, region - HOSPITAL_WRITES, 1),
            (f"The region's {members} nodes together", region, region * (members - 1), members)]:
        cost = day(own, others, nodes)
        cores = cost.cpu_seconds * BUSIEST_HOUR_SHARE / 3600 + nodes * idle.cpu_seconds
        row(name, rounded(cores), size(cost.disk_bytes * 365), size(cost.peer_bytes))


def measure(founder: Cairn, site: Site, data: Synthea, writes: int) -> None:
    bundles = data.shared + [data.copy(pieces) for pieces, _ in data.choose(10 * writes)]
    rows = [resource for bundle in bundles for resource in resources(bundle)]
    observations = [{key: value for key, value in one.items() if key not in ("id", "encounter")}
                    for one in rows if one["resourceType"] == "Observation"][:writes]
    for name, group in ("resource in a bundle", rows), ("Observation", observations):
        print(f"mean {name}: {size(len(compact(group).encode()) / len(group))} of JSON")

    ids: list[str] = []

    def about(patient: str) -> list[str]:
        return [compact(one | {"subject": {"reference": patient}}) for one in observations]

    def create(node: Cairn) -> None:
        for body in about(site.patient):
            ids.append(json.loads(expect(node, "/fhir/Observation?wait=final", body))["id"])

    def follow(_: Cairn) -> None:
        """The founder writes at the rate of the region's busiest hour, if it can."""
        start, interval = time.monotonic(), 3600 / (REGION_WRITES * BUSIEST_HOUR_SHARE)
        for number, body in enumerate(about(site.founders_patient)):
            time.sleep(max(0, start + number * interval - time.monotonic()))
            expect(founder, "/fhir/Observation", body)
        register(founder)  # Is final only once the site has every block.

    count = len(observations)
    heading("Measured, per thousand", "Sample", "CPU seconds", "Disk", "Peer traffic", "Peak memory")
    idle = site.measure_idle()
    site.measure(idle, "Writes in bundles", len(rows),
                 lambda node: [expect(node, "/fhir?wait=final", bundle) for bundle in bundles])
    write = site.measure(idle, "Single writes", count, create)
    foreign = site.measure(idle, "Another member's single writes", count, follow)
    read = site.measure(idle, "Audited reads", 4 * count,
                        lambda node: [expect(node, f"/fhir/Observation/{one}") for one in 4 * ids])
    project(write, foreign, read, idle)


def first_record(package: Path, root: Path) -> None:
    """Runs the package's program and settings as its unit does, without installing anything."""
    start = time.monotonic()
    run("dpkg-deb", "--extract", package, root)
    unpacked = time.monotonic() - start
    with cairn(f"{root}/usr/bin/cairn", root / "data", "--config", f"{root}/etc/cairn.json") as node:
        expect(node, f"/fhir/{register(node)}")
        print(f"package of {size(package.stat().st_size)}: unpacked after {unpacked:.1f} s, "
              f"first record read back after {time.monotonic() - start:.1f} s")
    # Only lists the downloads, as for a system on which nothing is installed.
    plan = run("apt-get", "install", "--print-uris", "-qq", "--no-install-recommends",
               "-o", "Dir::State::status=/dev/null", "-o", f"Dir::Cache={root}", package.resolve())
    sizes = re.findall(r"^'(?!file:)\S+ \S+ (\d+)", plan, re.MULTILINE)
    print(f"dependencies: at most {len(sizes)} packages, {size(sum(map(int, sizes)))}")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cairn", help="the program")
    parser.add_argument("synthea", type=Path, help="a folder of Synthea R4 transaction bundles")
    parser.add_argument("--package", type=Path, help="also time this result of `make package`")
    parser.add_argument("--writes", type=int, default=3000, help="single writes to measure (3000)")
    options = parser.parse_args()
    if options.writes < 1:
        parser.error("--writes must be at least 1")
    # Unwinds, so that the nodes are stopped and their folders removed.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    program, data = os.path.realpath(options.cairn), Synthea(options.synthea)
    print(f"load of the machine: {os.getloadavg()[0]:.1f}")
    with tempfile.TemporaryDirectory() as folder:
        if options.package:
            first_record(options.package, Path(folder, "package"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        with cairn(program, Path(folder, "founder"), "--peer-listen", f"127.0.0.1:{port}") as founder:
            measure(founder, Site(founder, Relay(port)), data, options.writes)


if __name__ == "__main__":
    main()
