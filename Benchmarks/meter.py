"""Uses a node as its people do, and measures what each piece of work costs it."""
import http.client
import json
import operator
import os
import re
import signal
import subprocess
import time
from collections.abc import Container, Iterator
from contextlib import contextmanager
from html.parser import HTMLParser
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlencode

from servers import FHIR_JSON, TOKEN_SECONDS, Cairn, run

# A node is at rest once it has used less than this share of a core for this long.
REST_SHARE, REST_SECONDS = 0.05, 0.05
QUEUE_POLL_SECONDS = 0.2
# The node reviews the audit events of a long read after a pause, which must not count for the next read.
LONG_READ_SECONDS, REVIEW_PAUSE_SECONDS = 0.4, 1.1
WAIT_SECONDS_MAX = 600


class Refused(Exception):
    """The node did not do what it was asked."""


class Cost(NamedTuple):
    cpu_seconds: float = 0
    written_bytes: float = 0
    answer_bytes: float = 0
    index_steps: float = 0
    written_pages: float = 0
    opened_versions: float = 0


class Page(HTMLParser):
    """The forms of a page by their action, with the values that they would send."""

    def __init__(self, html: bytes) -> None:
        super().__init__()
        self.forms: dict[str, dict[str, str]] = {}
        self.values: dict[str, str] = {}
        self.select = ""
        self.feed(html.decode())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {name: value or "" for name, value in attrs}
        if tag == "form":
            self.values = {}
            self.forms.setdefault(given.get("action", ""), self.values)
        elif tag == "select":
            self.select = given.get("name", "")
        elif tag == "option" and (self.select not in self.values or "selected" in given):
            self.values[self.select] = given.get("value", "")
        elif tag == "input" and (given.get("type") not in ("checkbox", "radio") or "checked" in given):
            self.values[given.get("name", "")] = given.get("value", "")


class Meter:
    """Keeps the least cost of each piece of work, which leaves out what else the node did meanwhile,
    and the first, which includes what is done once after a start."""

    def __init__(self, node: Cairn, counts: bool) -> None:
        self.node, self.counts = node, counts
        self.costs: dict[str, Cost] = {}
        self.first_costs: dict[str, Cost] = {}
        self.refusals: dict[str, str] = {}
        self.answer_bytes = 0

    @contextmanager
    def measure(self, name: str, writes: bool = True) -> Iterator[None]:
        """Work that writes includes what it leaves for the background."""
        before = self.catch_up() if writes else self.work_counts()[0]
        start = self.node.cpu_seconds(), self.node.written_bytes(), self.answer_bytes
        try:
            yield
        except Refused as refusal:
            self.refusals[name] = str(refusal)
            raise
        after = self.catch_up() if writes else self.work_counts()[0]
        answer = self.answer_bytes - start[2]
        cost = Cost(self.node.cpu_seconds() - start[0], max(0, self.node.written_bytes() - start[1] - answer),
                    answer, *map(operator.sub, after, before))
        self.first_costs.setdefault(name, cost)
        self.costs[name] = Cost(*map(min, cost, self.costs.get(name, cost)))
        if not writes and not self.counts and cost.cpu_seconds > LONG_READ_SECONDS:
            time.sleep(REVIEW_PAUSE_SECONDS)
            self.wait_for_rest()

    def take_costs(self) -> "Meter":
        """Moves what was measured so far to another meter."""
        taken = Meter(self.node, self.counts)
        taken.costs, self.costs = self.costs, {}
        taken.refusals, self.refusals = self.refusals, {}
        return taken

    def wait_for_rest(self) -> None:
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while time.monotonic() < deadline:
            before = self.node.cpu_seconds()
            time.sleep(REST_SECONDS)
            if self.node.cpu_seconds() - before < REST_SHARE * REST_SECONDS and not self.node.is_busy():
                return
        raise TimeoutError("the node does not come to rest")

    def catch_up(self) -> list[int]:
        """Waits until the node is at rest and its queues are empty, and returns its counts."""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while True:
            self.wait_for_rest()
            counts, busy_queues = self.work_counts()
            if not busy_queues:
                return counts
            if time.monotonic() > deadline:
                raise TimeoutError(f"the node's queues stay busy: {busy_queues}")
            time.sleep(QUEUE_POLL_SECONDS)

    def work_counts(self) -> tuple[list[int], str]:
        """A node logs its counts and its busy queues when it gets SIGUSR1."""
        if not self.counts:
            return [], ""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        with open(self.node.data / "log/cairn.log") as log:
            log.seek(0, os.SEEK_END)
            os.kill(self.node.pid, signal.SIGUSR1)
            text = ""
            while time.monotonic() < deadline:
                text += log.read()
                for line in text.split("\n")[:-1]:
                    if '"indexSteps"' in line:
                        entry = json.loads(line)
                        counts = [int(entry[name]) for name in ("indexSteps", "writtenPages", "openedVersions")]
                        return counts, entry.get("busyQueues", "")
                time.sleep(0.0002)
        raise TimeoutError("the node did not log its work")


class User:
    """Somebody with a wallet. Each method raises `Refused` unless the node succeeds."""

    def __init__(self, meter: Meter, wallet: Path) -> None:
        self.meter, self.wallet = meter, wallet
        self.token, self.token_expiry = "", 0.0

    def command(self, *arguments: object) -> str:
        node = self.meter.node
        words = [node.program, *arguments, "--server", node.address, "--wallet", self.wallet]
        done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode:
            raise Refused(f"cairn {arguments[0]}: {done.stderr.strip() or done.stdout.strip()}")
        self.meter.answer_bytes += len(done.stdout)
        return done.stdout.strip()

    def enrol(self, wallet: Path, role: str) -> str:
        """Makes a wallet for a new person, and returns her id."""
        run(self.meter.node.program, "wallet", "new", "--out", wallet, "--server", self.meter.node.address)
        enrolled = self.command("person", "enrol", "--wallet-public", wallet, "--role", role, "--json")
        return str(json.loads(enrolled)["person"])

    def request(self, method: str, path: str, body: bytes | None = None, media_type: str = FHIR_JSON,
                expected: Container[int] = range(200, 400)) -> bytes:
        if time.monotonic() > self.token_expiry:
            self.token, self.token_expiry = self.command("token"), time.monotonic() + TOKEN_SECONDS
        connection = http.client.HTTPConnection(self.meter.node.address.removeprefix("http://"),
                                                timeout=WAIT_SECONDS_MAX)
        headers = {"Authorization": f"Bearer {self.token}"} | ({"Content-Type": media_type} if body else {})
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        answer = response.read()
        connection.close()
        self.meter.answer_bytes += len(answer)
        if response.status not in expected:
            text = re.sub(r"(?s)^.*<main.*?>|<.*?>", " ", answer.decode(errors="replace"))
            raise Refused(f"{response.status} for {path}: {' '.join(text.split())[:600]}")
        return answer

    def get(self, path: str) -> bytes:
        return self.request("GET", path)

    def send(self, method: str, path: str, resource: dict[str, Any]) -> Any:
        return json.loads(self.request(method, path, json.dumps(resource).encode()))

    def store(self, resources: list[dict[str, Any]]) -> None:
        entries = [{"resource": one, "request": {"method": "PUT", "url": f"{one['resourceType']}/{one['id']}"}}
                   for one in resources]
        self.send("POST", "/fhir", {"resourceType": "Bundle", "type": "transaction", "entry": entries})

    def post(self, path: str, values: dict[str, str], saves: bool = True) -> bytes:
        """A form that is saved is answered without a page."""
        filled = urlencode({name: value for name, value in values.items() if name and value})
        return self.request("POST", path, filled.encode(), "application/x-www-form-urlencoded", [204 if saves else 200])

    def submit(self, path: str, values: dict[str, str], saves: bool = True) -> bytes:
        """Opens a page, and sends the form that leads back to it with these changes."""
        for action, initial in Page(self.get(path)).forms.items():
            if action.split("?")[0] == path.split("?")[0]:
                return self.post(action, initial | values, saves)
        raise Refused(f"{path} has no form")
