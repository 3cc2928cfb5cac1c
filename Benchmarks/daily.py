#!/usr/bin/env python3
"""Measures each role's daily work at a hospital, and at one with ten times the history.

Both have the same beds, queue and open orders. Prints what each page, route, message and command
costs the node at both sizes, the worst first. docs/design/testing.md describes the method.
"""
import argparse
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from itertools import islice
from pathlib import Path

from hospital import LONG, Hospital
from meter import Cost, Meter, Refused, User
from pages import Reading
from servers import cairn
from stories import SHORT_STORIES, STORIES, STORY_TURNS, Stage

SCALES = 1, 10
TURNS_MAX = 3
FIRST_COSTS_SHOWN = 60
ROLES = {"doctor": "practitioner", "nurse": "nurse", "clerk": "registration-clerk",
         "pharmacist": "pharmacist", "technician": "laboratory-technician", "officer": "privacy-officer",
         "patient": "patient"}
PEOPLE = "people.json"
BUNDLE_ENTRIES = 500
# Longer than the index waits before it flushes.
IDLE_SECONDS = 12
# Counts may grow so much more than their answer. Steps may grow more, because a seek takes some in
# each level of the index, and a larger index has more levels.
GROWTH_MAX = {"index_steps": 3, "written_pages": 2, "opened_versions": 2}
# How often work is counted before it is held to grow. Only a try that meets a periodic job, or that
# is the first to see a load of records, counts too much.
TRIES_MAX = 20
# Costs below the floor count as the floor.
FLOOR = Cost(cpu_seconds=0.002, written_bytes=100_000, answer_bytes=1, index_steps=4_000, written_pages=50,
             opened_versions=20)
# What an added line of a list may count, whose bytes are few beside those of the whole page.
PER_ANSWER_BYTE = Cost(index_steps=4, opened_versions=0.02)
TIMES, COUNTS = ("cpu_seconds", "written_bytes"), tuple(GROWTH_MAX)
UNITS = {"cpu_seconds": ("CPU ms", 1000), "written_bytes": ("kB written", 0.001), "index_steps": ("Index steps", 1),
         "written_pages": ("Pages written", 1), "opened_versions": ("Versions opened", 1)}
# What --check lets grow, with the reason. This list should only shrink.
KNOWN_TO_GROW = {
    "doctor: GET /fhir": "its total counts up to 200 patients, more than the short benchmark has",
    "doctor: GET /fhir/Patient?_count=10": "the same",
    "doctor: GET /fhir/Observation?_sort=-_lastUpdated&_count=10": "the same",
    "doctor: GET /care/cash-book?month": "it decides and audits the diagnoses of each visit of its month",
    "doctor: GET /care/cash-book.csv": "the same",
    "doctor: GET /care/cash-book.csv?month": "the same",
    "doctor: GET /care/invoices?earlier": "it looks through up to 250 closed visits",
    "pharmacist: GET /pharmacy": "a small hospital does not fill its page, whose lines each look up a team",
    "patient: GET /patients/{id}/test-results (long chart)": "a short chart may not fill its page",
    "patient: GET /patients/{id}/access-log (long chart)": "it looks up the records of its short lines"}


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


def enrol(administrator: User, folder: Path) -> None:
    """Makes a wallet for each role, and notes its person."""
    people = {name: administrator.enrol(folder / f"{name}.wallet", role) for name, role in ROLES.items()}
    (folder / PEOPLE).write_text(json.dumps(people))


def load(doctor: User, hospital: Hospital, stored: Hospital | None = None) -> None:
    """Stores a hospital's records, except those of a smaller one that the node has."""
    known = {(one["resourceType"], one["id"]) for one in stored.resources()} if stored else set()
    resources = (one for one in hospital.resources() if (one["resourceType"], one["id"]) not in known)
    while bundle := list(islice(resources, BUNDLE_ENTRIES)):
        doctor.store(bundle)
    # The audit log has a year, too.
    for number in range(stored.patients if stored else 0, hospital.patients):
        doctor.get(f"/fhir/Patient/past-{number}")
        if number % 2:
            doctor.get(f"/fhir/Patient/{LONG}")


def generate(options: argparse.Namespace, folder: Path, scale: int) -> Hospital:
    people = json.loads((folder / PEOPLE).read_text())
    return Hospital(options.patients * scale, options.observations * scale, options.beds, people)


def found(options: argparse.Namespace, folder: Path, scale: int) -> None:
    """Leaves a loaded hospital in `folder`."""
    with cairn(options.cairn, folder / "data", "--member", "Hospital") as node:
        meter = Meter(node, counts=False)
        enrol(User(meter, node.administrator_wallet), folder)
        load(User(meter, folder / "doctor.wallet"), generate(options, folder, scale))


def join(stack: ExitStack, administrator: User) -> User:
    """Starts a second member, and returns its administrator."""
    node = administrator.meter.node
    invite = [node.program, "network", "invite", "--wait", "--yes", "--server", node.address,
              "--wallet", str(administrator.wallet)]
    inviter = stack.enter_context(
        subprocess.Popen(invite, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
    stack.callback(inviter.terminate)
    link = next(line for line in inviter.stdout or [] if line.startswith("https://")).strip()
    clinic = stack.enter_context(cairn(node.program, node.data.parent / "clinic", "--member", "Clinic", "--join", link))
    user = User(Meter(clinic, counts=False), clinic.administrator_wallet)
    user.meter.wait_for_rest()
    return user


class Run:
    """The hospital in a folder, whose nodes run until `stack` ends."""

    def __init__(self, stack: ExitStack, options: argparse.Namespace, folder: Path) -> None:
        is_new, mllp_port = not folder.exists(), free_port()
        node = stack.enter_context(cairn(
            options.cairn, folder / "data", "--member", "Hospital", "--erasure-delay", "0",
            "--mllp-listen", f"127.0.0.1:{mllp_port}", "--peer-listen", f"127.0.0.1:{free_port()}"))
        self.meter = Meter(node, counts=options.check)
        self.meter.wait_for_rest()
        self.meter.costs["node: start"] = Cost(node.cpu_seconds(), node.written_bytes())
        self.users = {name: User(self.meter, folder / f"{name}.wallet") for name in ROLES}
        self.users["administrator"] = administrator = User(self.meter, node.administrator_wallet)
        if is_new:
            enrol(administrator, folder)
        self.stories = SHORT_STORIES if options.short else STORIES
        self.stage = Stage(self.meter, self.users, mllp_port, join(stack, administrator))
        self.reading = Reading(self.meter, self.users, by_every_role=not options.check, is_short=options.short)

    def play(self, turn: int) -> None:
        for story in self.stories:
            try:
                story(self.stage, turn)
            except Refused as refusal:
                self.meter.refusals[f"story: {story.__name__}"] = str(refusal)
        self.meter.catch_up()

    def time_everything(self, turn: int) -> None:
        self.play(turn)
        if turn == 0:
            self.reading.explore()
        else:
            self.reading.repeat(self.reading.found)
        self.reading.run_commands()
        with self.meter.measure(f"node: idle for {IDLE_SECONDS} seconds"):
            time.sleep(IDLE_SECONDS)

    def count_again(self, names: set[str], turn: int, reads: int) -> None:
        """Writes first, so that a cache which every write ends does not hide the first read's work."""
        self.stage.admit(f"again-{turn}")
        self.meter.catch_up()
        self.reading.repeat(sorted(names & self.reading.found.keys()) * reads)


def ratio(small: Cost, large: Cost, field: str) -> float:
    floor: float = getattr(FLOOR, field)
    return float(max(getattr(large, field), floor) / max(getattr(small, field), floor))


def growth(small: Cost, large: Cost, fields: tuple[str, ...]) -> float:
    """How much the work grows, apart from what a longer answer takes."""
    relative = max(ratio(small, large, field) for field in fields) / max(1, ratio(small, large, "answer_bytes"))
    added = max(0, large.answer_bytes - small.answer_bytes)
    rest = Cost(*(count - added * allowed for count, allowed in zip(large, PER_ANSWER_BYTE)))
    return min(relative, max(ratio(small, rest, field) for field in fields))


def ranked(small: Meter, large: Meter, fields: tuple[str, ...]) -> list[tuple[float, str]]:
    """The growth of each piece of work, the worst first."""
    names = small.costs.keys() & large.costs.keys()
    return sorted(((growth(small.costs[name], large.costs[name], fields), name) for name in names), reverse=True)


def growing(small: Meter, large: Meter) -> set[str]:
    return {name for field, limit in GROWTH_MAX.items() for factor, name in ranked(small, large, (field,))
            if factor > limit} - KNOWN_TO_GROW.keys()


def report(small: Meter, large: Meter, fields: tuple[str, ...]) -> None:
    print("| Work |", *(f"{UNITS[field][0]} | Ratio |" for field in fields), "Answer's ratio |")
    print("|", "--- |" * (2 * len(fields) + 2))
    for _, name in ranked(small, large, fields):
        pair = small.costs[name], large.costs[name]
        cells = [" → ".join(f"{getattr(cost, field) * UNITS[field][1]:,.0f}" for cost in pair)
                 + f" | {ratio(*pair, field):.1f} |" for field in fields]
        print("|", name.replace("|", "%7C"), "|", *cells, f"{ratio(*pair, 'answer_bytes'):.1f} |")


def report_first_costs(small: Meter, large: Meter) -> None:
    """Prints the work that took longest the first time, at the larger size."""
    print("\n| Work | CPU ms, the first time | The least |\n| --- | --- | --- |")
    names = small.first_costs.keys() & large.first_costs.keys()
    for name in sorted(names, key=lambda one: large.first_costs[one].cpu_seconds, reverse=True)[:FIRST_COSTS_SHOWN]:
        cells = (" → ".join(f"{costs[name].cpu_seconds * 1000:,.0f}" for costs in pair)
                 for pair in ((small.first_costs, large.first_costs), (small.costs, large.costs)))
        print("|", " | ".join((name.replace("|", "%7C"), *cells)), "|")


def failures(small: Meter, large: Meter) -> list[str]:
    """A role may be refused a page, but not only at the larger size, and no story may fail."""
    return [f"{name}: {reason}" for name, reason in (small.refusals | large.refusals).items()
            if name.startswith("story") or reason.startswith("500") or name in small.costs and name in large.refusals]


def temporary_folder(stack: ExitStack) -> Path:
    return Path(stack.enter_context(tempfile.TemporaryDirectory()), "hospital")


def time_both(stack: ExitStack, options: argparse.Namespace) -> tuple[Meter, Meter, Reading]:
    """The sizes take turns, so that a change in the machine's load affects both."""
    runs = []
    for scale in SCALES:
        folder = temporary_folder(stack)
        found(options, folder, scale)
        runs.append(Run(stack, options, folder))
    for turn in range(options.turns):
        for one in runs:
            one.time_everything(turn)
    return runs[0].meter, runs[1].meter, runs[1].reading


def count_both(stack: ExitStack, options: argparse.Namespace) -> tuple[Meter, Meter, Reading]:
    """Counts do not depend on load, so one hospital grows from the first size to the second. The
    node's queues catch up before work is counted, and whatever seems to grow is counted again."""
    folder = temporary_folder(stack)
    one = Run(stack, options, folder)
    first, second = (generate(options, folder, scale) for scale in SCALES)
    load(one.users["doctor"], first)
    one.play(0)
    one.reading.explore()
    small = one.meter.take_costs()
    load(one.users["doctor"], second, stored=first)
    one.play(1)
    one.reading.repeat(name for name in one.reading.found if name not in KNOWN_TO_GROW)
    for turn in range(2, TRIES_MAX if options.short else min(options.beds, STORY_TURNS)):
        if growing(small, one.meter) - one.reading.found.keys():
            one.play(turn)
    for turn in range(TRIES_MAX):
        if names := growing(small, one.meter) & one.reading.found.keys():
            # Few records cost so little that a cache which was filled only at the first size looks like growth.
            one.count_again(names, turn, reads=2 if options.short else 1)
    return small, one.meter, one.reading


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cairn", type=os.path.realpath, help="the program")
    parser.add_argument("--patients", type=int, default=2000, help="of the smaller hospital (2000)")
    parser.add_argument("--observations", type=int, default=2000, help="in its long chart (2000)")
    parser.add_argument("--beds", type=int, default=100, help="of both hospitals (100)")
    parser.add_argument("--turns", type=int, default=TURNS_MAX, choices=range(1, TURNS_MAX + 1),
                        help=f"repeats of each timing ({TURNS_MAX})")
    parser.add_argument("--check", action="store_true", help="count work instead of timing it, and fail if it grows")
    parser.add_argument("--short", action="store_true", help="leave out most writes, and the costliest reads")
    options = parser.parse_args()
    if min(options.patients, options.observations, options.beds) < TURNS_MAX:
        parser.error(f"--patients, --observations and --beds must be at least {TURNS_MAX}")
    # Unwinds, so that the nodes are stopped and their folders removed.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    print(f"load of the machine: {os.getloadavg()[0]:.1f}\n")
    with ExitStack() as stack:
        small, large, reading = (count_both if options.check else time_both)(stack, options)
    report(small, large, COUNTS if options.check else TIMES)
    if not options.check:
        report_first_costs(small, large)
    print(f"\nRoutes that no role reached: {' '.join(reading.unreached())}")
    faults = failures(small, large)
    for name in sorted(growing(small, large)):
        before, after = small.costs[name], large.costs[name]
        counts = (f"{field} {getattr(before, field)} to {getattr(after, field)}" for field in COUNTS)
        faults.append(f"{name} grows with the node: {', '.join(counts)}")
    sys.exit("\n".join(faults) or None)


if __name__ == "__main__":
    main()
