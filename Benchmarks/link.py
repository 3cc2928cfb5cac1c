#!/usr/bin/env python3
"""Measures how long a clinic's offline writes take to become final over a slow link with cuts.

The clinic and the hospital run in network namespaces of their own, so this needs root or
`unshare -r`. The script carries the IP packets between them; during a cut it drops them silently.
"""
import argparse
import collections
import ctypes
import fcntl
import json
import os
import select
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from servers import Cairn, run

HOSPITAL, CLINIC = "192.0.2.1", "192.0.2.2"
CLONE_NEWNET, TUNSETIFF, IFF_TUN_NO_PI = 0x40000000, 0x400454CA, 0x1001
# A packet that would wait longer is dropped, as by a modem's buffer.
QUEUE_SECONDS = 2
libc = ctypes.CDLL(None)


class Site:
    """A network namespace with one end of the link, and a node."""

    def __init__(self, address: str, stack: ExitStack) -> None:
        if libc.unshare(CLONE_NEWNET):
            sys.exit("cannot create a network namespace: run this as root or under `unshare -r`")
        self.stack, self.namespace = stack, os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.device = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN_NO_PI))
        run("ip", "-batch", "-",
            input=f"link set lo up\naddress add {address}/24 dev wan\nlink set wan up\n")

    def enter(self) -> None:
        if libc.setns(self.namespace, CLONE_NEWNET):
            sys.exit("cannot enter a network namespace")

    def spawn(self, *command: object) -> int:
        self.enter()
        child = subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL,
                                 stderr=subprocess.DEVNULL)
        self.stack.callback(child.wait)
        self.stack.callback(child.kill)
        return child.pid

    def serve(self, program: str, data: Path, *options: str) -> None:
        # The passphrase of a node that listens beyond loopback goes with its data.
        os.environ["XDG_CONFIG_HOME"] = str(data.parent / "config")
        pid = self.spawn(program, "serve", "--data", data, "--member", data.name,
                         "--listen", "127.0.0.1:8080", *options)
        self.node = Cairn(program, data, "http://127.0.0.1:8080", pid)

    def answers(self, url: str, words: str) -> bool:
        self.enter()
        return words.encode() in subprocess.run(["curl", "-s", "--noproxy", "*", url],
                                                capture_output=True).stdout

    def says(self, words: str) -> bool:
        return self.answers(self.node.address + "/readyz", words)

    def command(self, *words: str) -> str:
        self.enter()
        return run(self.node.program, *words, "--server", self.node.address,
                   "--wallet", self.node.data / "wallets/administrator.wallet").strip()

    def ask(self, path: str, body: object = None) -> Any:
        self.enter()
        status, answer = self.node.request(path, json.dumps(body).encode() if body else None)
        if status >= 300:
            sys.exit(f"{path} was answered with {status}: {answer[:500]!r}")
        return json.loads(answer)

    def transactions(self) -> int:
        """The log has a leaf for each accepted one, and for each block."""
        head = self.ask("/api/v1/ledger/main/head")
        return head["logSize"] - head["height"]

    def proves(self, patient: str) -> bool:
        """A proof needs a final checkpoint."""
        self.enter()
        return self.node.request(f"/api/v1/proofs/Patient/{patient}")[0] == 200

    def write(self, records: int) -> None:
        """One request for each record: a patient, then nine observations."""
        for number in range(records):
            if number % 10 == 0:
                patient = self.ask("/fhir/Patient", {"resourceType": "Patient"})["id"]
                continue
            self.ask("/fhir/Observation", {
                "resourceType": "Observation", "status": "final", "code": {"text": "Pulse"},
                "subject": {"reference": f"Patient/{patient}"}, "valueInteger": 60 + number % 40})


class Link:
    """Carries packets each way at a rate and with a delay, and counts their bytes."""

    def __init__(self, clinic: Site, hospital: Site, rate: float, delay: float) -> None:
        self.rate, self.delay, self.carried = rate, delay, [0, 0]
        self.is_cut: Callable[[], bool] = lambda: False
        for way in (0, clinic.device, hospital.device), (1, hospital.device, clinic.device):
            threading.Thread(target=self.carry, args=way, daemon=True).start()

    def carry(self, way: int, source: int, target: int) -> None:
        queue: collections.deque[tuple[float, bytes]] = collections.deque()
        free = 0.0
        while True:
            wait = max(0, queue[0][0] - time.monotonic()) if queue else None
            if select.select([source], [], [], wait)[0]:
                packet, now = os.read(source, 65536), time.monotonic()
                if free < now + QUEUE_SECONDS and not self.is_cut():
                    free = max(free, now) + len(packet) / self.rate
                    queue.append((free + self.delay, packet))
            while queue and queue[0][0] <= time.monotonic():
                packet = queue.popleft()[1]
                if not self.is_cut():
                    self.carried[way] += os.write(target, packet)


def until(what: str, condition: Callable[[], object], seconds: int = 120) -> float:
    start = time.monotonic()
    while not condition():
        if time.monotonic() > start + seconds:
            sys.exit(f"not within {seconds} s: {what}")
        time.sleep(0.5)
    return time.monotonic() - start


def found(hospital: Site, clinic: Site, folder: Path, options: argparse.Namespace) -> None:
    etcd = f"http://{HOSPITAL}:2379"
    if options.etcd:
        hospital.spawn("etcd", "--data-dir", folder / "etcd", "--listen-client-urls", etcd,
                       "--advertise-client-urls", etcd)
        until("etcd starts", lambda: hospital.answers(etcd + "/health", "true"))
    hospital.serve(options.hospital or options.cairn, folder / "Hospital",
                   "--peer-listen", f"{HOSPITAL}:9443", *(["--etcd", etcd] if options.etcd else []))
    until("the hospital starts", lambda: hospital.says("ready") and not hospital.says("reads only"))
    clinic.serve(options.cairn, folder / "Clinic", "--join", hospital.command("network", "invite"),
                 *options.flags.split())
    until("the clinic asks to join", lambda: "Clinic" in hospital.command("network", "requests"))
    member = hospital.command("network", "requests").split()[0]
    hospital.command("network", "admit", member, "--yes")
    until("the clinic follows", lambda: clinic.says("up to date"))


def measure(hospital: Site, clinic: Site, link: Link, options: argparse.Namespace) -> None:
    time.sleep(10)
    link.carried = [0, 0]
    time.sleep(30)
    print("idle: %.1f kbit/s up, %.1f down" % tuple(n * 8 / 30_000 for n in link.carried))
    link.is_cut = lambda: True
    noticed = until("the cut shows", lambda: clinic.says("reads only") or clinic.says("offline"))
    print(f"cut noticed after {noticed:.0f} s")
    clinic.write(options.records - 1)
    last = clinic.ask("/fhir/Patient", {"resourceType": "Patient"})["id"]
    hospital.write(options.backlog)

    before, start = hospital.transactions(), time.monotonic()
    link.carried = [0, 0]
    link.is_cut = lambda: (time.monotonic() - start) % 60 >= 60 - options.cut_seconds
    until("the writes arrive", lambda: hospital.transactions() >= before + options.records, 3600)
    print(f"ordered after {time.monotonic() - start:.0f} s")
    until("the last one has a proof", lambda: clinic.proves(last), 3600)
    seconds, (up, down) = time.monotonic() - start, link.carried
    busy = max(up, down) / link.rate
    bound = busy + busy // (60 - options.cut_seconds) * options.cut_seconds
    print(f"{options.records} records final after {seconds:.0f} s; "
          f"the link needs {bound:.0f} s for their {up / 1e3:.0f} kB up and {down / 1e3:.0f} down")
    status = Path(f"/proc/{clinic.node.pid}/status").read_text()
    print(f"the clinic's peak memory: {int(status.split('VmHWM:')[1].split()[0]) >> 10} MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cairn", help="the program")
    parser.add_argument("--hospital", help="another release for the hospital")
    parser.add_argument("--flags", default="--slow-link --profile small",
                        help="of the clinic's cairn serve")
    parser.add_argument("--etcd", action="store_true", help="order on etcd")
    parser.add_argument("--records", type=int, default=2000, help="that the clinic writes offline")
    parser.add_argument("--backlog", type=int, default=0, help="that the hospital writes meanwhile")
    parser.add_argument("--kbits", type=int, default=64, help="each way")
    parser.add_argument("--round-trip-ms", type=int, default=300)
    parser.add_argument("--cut-seconds", type=int, default=15, help="of every minute")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        hospital, clinic = Site(HOSPITAL, stack), Site(CLINIC, stack)
        link = Link(clinic, hospital, options.kbits * 125, options.round_trip_ms / 2000)
        found(hospital, clinic, Path(folder), options)
        measure(hospital, clinic, link, options)


if __name__ == "__main__":
    main()
