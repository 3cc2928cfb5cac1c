#!/usr/bin/env python3
"""Measures what a larger network costs each member, and what the outbox costs a follower.

One network on this machine grows by invitations and votes, with default settings, and is measured at
each size. Every fifth member listens for peers, and the others are behind a relay. Prints the table
of "Many members" in docs/operations/consortium.md.
"""
import argparse
import http.client
import json
import os
import socket
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

from servers import Cairn, cairn, run

PATIENT = '{"resourceType":"Patient","active":true}'
SETTLE_SECONDS = 20
IDLE_SECONDS = 20
WRITES = 60
# Long enough for all members to apply a block, so that each write finds idle cores.
PAUSE_SECONDS = 0.15
RATE_SECONDS = 4
RATE_PAIRS = 3


class Figures(NamedTuple):
    """Idle CPU in percent of a core, and median times in milliseconds."""

    follower_cpu: float
    founder_cpu: float
    write_ms: float
    final_ms: float


def command(node: Cairn, *words: str) -> Any:
    wallet = node.data / "wallets/administrator.wallet"
    return json.loads(run(node.program, *words, "--json", "--server", node.address, "--wallet", wallet))


def peer_options(number: int) -> list[str]:
    if number % 5:
        return []
    with socket.create_server(("127.0.0.1", 0)) as free:
        return ["--peer-listen", f"127.0.0.1:{free.getsockname()[1]}"]


def admit(nodes: list[Cairn]) -> None:
    while not (requests := command(nodes[0], "network", "requests")):
        time.sleep(0.1)
    proposal = command(nodes[0], "network", "admit", requests[0]["member"], "--yes").get("proposal")
    for voter in nodes[1:len(nodes) // 2 + 1]:
        while not any(one["id"] == proposal for one in command(voter, "network", "proposals")):
            time.sleep(0.1)
        command(voter, "network", "approve", proposal)


@contextmanager
def joined(nodes: list[Cairn], folder: Path) -> Iterator[Cairn]:
    """Runs a further member, which the founder invites and a majority admits."""
    founder, number = nodes[0], len(nodes)
    link = command(founder, "network", "invite", "--kind", "practice")["link"]
    with cairn(founder.program, folder / str(number), "--member", f"Member {number}",
               "--join", link, *peer_options(number), meanwhile=lambda: admit(nodes)) as node:
        yield node


def median_ms(node: Cairn, query: str) -> float:
    connection = http.client.HTTPConnection(node.address.removeprefix("http://"))
    times: list[float] = []
    for _ in range(WRITES):
        headers = node.headers()
        time.sleep(PAUSE_SECONDS)
        start = time.perf_counter()
        connection.request("POST", "/fhir/Patient" + query, PATIENT.encode(), headers)
        response = connection.getresponse()
        answer = response.read()
        times.append(time.perf_counter() - start)
        if response.status != 201 or response.getheader("Cairn-Ledger") == "pending":
            sys.exit(f"a write was not ordered in time: {response.status} {answer[:500]!r}")
    return statistics.median(times) * 1000


def yield_cores(node: Cairn) -> None:
    """Lets a node run only on idle cores, as it would have its own machine in a real network."""
    for thread in Path(f"/proc/{node.pid}/task").iterdir():
        with suppress(ProcessLookupError):
            os.sched_setscheduler(int(thread.name), os.SCHED_IDLE, os.sched_param(0))


def measure(nodes: list[Cairn]) -> Figures:
    """Writes at the newest member, and checks that it reaches all others."""
    time.sleep(SETTLE_SECONDS)
    before = [node.cpu_seconds() for node in nodes]
    time.sleep(IDLE_SECONDS)
    idle = [(node.cpu_seconds() - cpu) / IDLE_SECONDS * 100 for node, cpu in zip(nodes, before)]
    for node in nodes[1:-1]:
        yield_cores(node)
    figures = Figures(statistics.mean(idle[1:]), idle[0], median_ms(nodes[-1], ""),
                      median_ms(nodes[-1], "?wait=final"))
    report = command(nodes[-1], "network", "status")["nodes"]
    failed = [one["name"] for one in report if (one.get("route") or {}).get("kind") == "failed"]
    if failed or len(report) != len(nodes):
        sys.exit(f"of {len(report)} nodes, these were not reached: {failed}")
    return figures


def outbox_share(founder: Cairn) -> float:
    """A follower's create rate as a share of that with --no-offline-writes, in alternating runs."""
    with joined([founder], founder.data.parent) as follower:
        data = follower.data
    shares: list[float] = []
    for _ in range(RATE_PAIRS):
        rates: list[float] = []
        for flag in "--offline-writes", "--no-offline-writes":
            with cairn(founder.program, data, flag) as node:
                node.request("/fhir/Patient?wait=final", PATIENT.encode())
                rates.append(node.rate([("/fhir/Patient", PATIENT)], RATE_SECONDS)[0])
        shares.append(rates[0] / rates[1])
    return statistics.median(shares)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the cairn program")
    parser.add_argument("--sizes", type=int, nargs="*", default=[5, 25], help="rising, from 2")
    arguments = parser.parse_args()
    with (tempfile.TemporaryDirectory() as folder,
          tempfile.TemporaryDirectory(dir="/dev/shm") as memory, ExitStack() as stack):
        def found(name: str) -> Cairn:
            (Path(folder) / name).mkdir()
            return stack.enter_context(cairn(arguments.program, Path(folder) / name / "0",
                                             "--kind", "hospital", *peer_options(0)))

        print(f"A follower keeps {outbox_share(found('pair')):.2f} of its create rate with the outbox.")
        stack.close()
        nodes = [found("many")]
        print("| Members | Idle CPU, follower | Idle CPU, founder | Write | Write, until final |")
        print("| --- | --- | --- | --- | --- |")
        for size in arguments.sizes:
            while len(nodes) < size:
                # Only the member that writes shares the founder's disk.
                place = nodes[0].data.parent if len(nodes) == size - 1 else Path(memory)
                nodes.append(stack.enter_context(joined(nodes, place)))
            figures = measure(nodes)
            print(f"| {size} | {figures.follower_cpu:.2f}% | {figures.founder_cpu:.2f}% "
                  f"| {figures.write_ms:.1f} ms | {figures.final_ms:.1f} ms |", flush=True)


if __name__ == "__main__":
    main()
