#!/usr/bin/python3
"""Runs the examples of docs/guides against a `cairn demo`, whose JSON line is the standard input.

Every command of every shell block runs, unless `reason_to_skip` has a reason. The examples change the demo's data.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SECONDS_MAX = 300
# Blocks in any other language count as shell.
NOT_SHELL = {"", "json", "swift", "text"}
PROGRAMS = {"cairn", "curl", "echo", "export", "head"}

# The guides name the demo's members by their default ports, and a patient by the id 41.
FIRST_PORT = 8080
LOCAL_URL = re.compile(r"http://(?:localhost|127\.0\.0\.1):(\d+)")
PATIENT = re.compile(r"(?:(?<= )|(?<=Patient/))41(?!\S)")

PLACEHOLDER = re.compile(
    r"…|/41\b|\b(?:57|123|4711|7f3a|9c2e\w*|5be01c7a|amber-heron)\b"
    r"|(?<=[ /])(?:CODE|DIR|ID|INVOICE|MODEL|PASS|PROPOSAL)(?!\S)")
OTHER_MEMBER = re.compile(r"Health Office|Hospital Miramar|Medical Board|Wholesaler")
# A URL with a code after `|` names a code system, and is never fetched.
ADDRESS = re.compile(r"\w+://[^\s'\"|]+(?=[\s'\"]|$)|\b\d+(?:\.\d+){3}\b|(?<= )[a-z][\w.-]*:\d{2,5}(?!\S)")
INPUT_FILE = re.compile(r"(?<!--out )(?<!> )(?<!device key )(?<=[ @])[\w/-]+(?:(?:\.[a-z]\w+)+|/)(?=[\s)]|$)")
HOSPITAL = "City Hospital"
NO_ANSWER = "No estimate"

# Who runs a command, by the first pattern that it matches. A member's name stands for its administrator.
PEOPLE = {
    r"consent (give|refuse)|study consent|peer-support|survey token|portal|trial enrol": ["patient"],
    r"cohort|genome count|study (propose|fit|models|extract)|trial (publish|show)": ["researcher"],
    r"prescription dispense|pack (receive|temperature|verify|journey|move)": ["pharmacist"],
    r"prescription|trial (candidates|invite)|device|genome": ["doctor"],
    r"pack ": ["supply-chain-officer"],
    r"channel": ["Aldermoor Pharma", "Linden Pharmacy"],
    r"study (approve|allow-extracts)": ["City Hospital", "Harbour Clinic", "Rowan Institute"],
    r"claim list": ["insurer-officer"],
    r"access-log|duty|label|outbox|public-health": ["privacy-officer"],
}
# Commands, by their start, that cannot run in the demo for a reason that their text does not show.
EXCEPTIONS = {
    "cairn anchor ": "the demo has no public anchor",
    "cairn network invite --wait": "it waits for a new member's server",
    "cairn policy request ": "it needs the reader's plan",
    "cairn profile require ": "it needs the reader's package",
    "cairn program call counter ": "it needs the reader's program",
    "cairn program query counter ": "it needs the reader's program",
    "cairn program call rebate ": "it needs the agreement, which has placeholders",
    "cairn program query rebate ": "it needs the agreement, which has placeholders",
    'curl -H "Authorization: Bearer $(cairn token)" "$CAIRN_SERVER/api/v1/hl7v2/': "the demo sends no HL7 v2",
}


def commands(guide: Path) -> Iterator[list[str]]:
    """The commands of each shell block, without prompts, comments and output."""
    for language, block in re.findall(r"^ *```(\w*)\n(.*?)^ *```$", guide.read_text("utf-8"), re.M | re.S):
        if language in NOT_SHELL:
            continue
        lines = re.sub(r"\\\n\s*", "", block).splitlines()
        if language == "console":
            lines = [line[2:] for line in lines if line.startswith("$ ")]
        yield [command for line in lines if (command := re.sub(r"(^|\s+)#( .*)?$", "", line).strip())]


class Reader:
    """Somebody at a terminal beside the demo, in a folder with the repository's examples."""

    def __init__(self, report: str, program: Path, folder: Path) -> None:
        demo = json.loads(report)
        self.folder = folder
        self.urls: list[str] = [member["url"] for member in demo["members"]]
        self.people: dict[str, dict[str, str]] = {Path(one["wallet"]).stem: one for one in demo["people"]}
        self.people |= {member["name"]: member for member in demo["members"]}
        self.tokens = {
            one["url"]: subprocess.check_output(
                [program, "token", "--server", one["url"], "--wallet", one["wallet"]], text=True).strip()
            for one in demo["members"]}
        self.variables: dict[str, str] = {}
        (folder / "bin").mkdir()
        (folder / "bin/cairn").symlink_to(program)
        (folder / "docs").symlink_to(ROOT / "docs")
        (folder / "data").symlink_to(Path(self.people["doctor"]["wallet"]).parents[1])
        (folder / ".curlrc").write_text("fail-with-body\nsilent\nshow-error\n")

    def adapt(self, command: str) -> str:
        """Puts in this demo's ports and patient."""
        def moved(url: re.Match[str]) -> str:
            first = int(self.urls[0].rpartition(":")[2])
            own = f"http://localhost:{first + int(url[1]) - FIRST_PORT}"
            return own if own in self.urls else url[0]
        return PATIENT.sub(self.people["patient"]["patient"], LOCAL_URL.sub(moved, command))

    def reason_to_skip(self, command: str) -> tuple[str, str] | None:
        """The kind of reason, and the part of the command that gives it."""
        if found := re.search(r"cairn (serve|demo)\b|--data[ =](?![@'])", command):
            return "starts a server or opens its files", found[0]
        for address in ADDRESS.findall(command):
            if not any(f"{address}/".startswith(f"{url}/") for url in self.urls):
                return "names another host", address
        if "curl " in command and not any(own in command for own in ["$CAIRN_SERVER/", *self.urls]):
            return "names another host", "curl"
        unquoted = re.sub(r"'[^']*'|\"(?!\$\()[^\"]*\"", "", command)
        for program in re.findall(r"(?:^|[|;&]|\$\()\s*([\w/.-]+)(?=[\s)]|$)", unquoted):
            if program not in PROGRAMS:
                return "needs another program", program
        if found := PLACEHOLDER.search(command):
            return "has a placeholder", found[0]
        if found := OTHER_MEMBER.search(command):
            return "names a member that the demo lacks", found[0]
        for name in re.findall(r"(?<!\\)\$(?!CAIRN_)(\w+)", command):
            if name not in self.variables:
                return "has a placeholder", f"${name}"
        for name in INPUT_FILE.findall(unquoted):
            if not name.startswith(("docs/", "data/")) and not (self.folder / name).exists():
                return "needs a file of the reader's", name
        return next((("is an exception", why) for start, why in EXCEPTIONS.items() if command.startswith(start)), None)

    def height(self, url: str) -> int:
        request = urllib.request.Request(
            f"{url}/api/v1/ledger/main/contracts", headers={"Authorization": f"Bearer {self.tokens[url]}"})
        with urllib.request.urlopen(request, timeout=SECONDS_MAX) as answer:
            return int(json.load(answer)["height"])

    def catch_up(self, url: str) -> None:
        """A script changes members faster than a person does, and than the ledger reaches them."""
        height, end = max(map(self.height, self.urls)), time.monotonic() + SECONDS_MAX
        while self.height(url) < height:
            if time.monotonic() > end:
                sys.exit(f"{url} never reached block {height}")
            time.sleep(0.05)

    def run(self, command: str, label: str) -> str | None:
        """Returns the output if the command fails. The variables that it sets last until the end of its block."""
        person = self.people[label]
        self.catch_up(self.variables.get("CAIRN_SERVER", person["url"]))
        base = {"PATH": f"{self.folder}/bin:{os.environ['PATH']}", "HOME": str(self.folder), "LANG": "C.UTF-8",
                "CAIRN_SERVER": person["url"], "CAIRN_WALLET": person["wallet"], "CAIRN_PASSPHRASE": "an example's"}
        done = subprocess.run(
            ["bash", "-aeuo", "pipefail", "-c", f"{command}\nenv -0 >.variables"], env=base | self.variables,
            cwd=self.folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=SECONDS_MAX,
            start_new_session=True)
        if done.returncode or NO_ANSWER in done.stdout + done.stderr:
            return f"exit {done.returncode}\n{done.stdout[-1000:]}{done.stderr[-1000:]}"
        after = (line.partition("=") for line in (self.folder / ".variables").read_text().split("\0") if line)
        self.variables = {name: value for name, _, value in after if base.get(name) != value}
        return None


def check(reader: Reader, guide: Path, counts: Counter[str]) -> None:
    for block in commands(guide):
        reader.variables = {}
        for written in block:
            command = reader.adapt(written)
            if reason := reader.reason_to_skip(command):
                counts[reason[0]] += 1
                print(f"skipped {guide.name}: {written}  # {reason[0]}: {reason[1]}")
                continue
            labels = next((who for what, who in PEOPLE.items() if re.search(f"cairn ({what})", command)),
                          [HOSPITAL])
            failures = [failure for label in labels if (failure := reader.run(command, label))]
            counts["failed" if failures else "ran"] += 1
            print(f"{'FAILED' if failures else 'ran'} {guide.name}: {written}", *failures, sep="\n", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the cairn program")
    parser.add_argument("guides", type=Path, nargs="*", help="default: all but the tour, which ReadmeTests runs")
    options = parser.parse_args()
    guides = options.guides or sorted(one for one in (ROOT / "docs/guides").glob("*.md") if one.name != "tour.md")
    counts: Counter[str] = Counter()
    with tempfile.TemporaryDirectory() as folder:
        reader = Reader(sys.stdin.read(), options.program.resolve(), Path(folder))
        # The guides use the patient whom the tour loads.
        if failure := reader.run("cairn load docs/example/patient-bundle.json", HOSPITAL):
            sys.exit(failure)
        for guide in guides:
            check(reader, guide, counts)
    print(f"Of {counts.total()} commands:", *(f"{count:4} {what}" for what, count in counts.most_common()), sep="\n")
    return 1 if counts["failed"] or not counts["ran"] else 0


if __name__ == "__main__":
    sys.exit(main())
