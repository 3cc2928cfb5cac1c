#!/usr/bin/env python3
"""Measures how fast a patient's page comes in headless Chromium: a timeline of many records.

Starts a node in a folder of its own, loads one sample patient with at least RECORDS records, logs a
browser in, and opens the page again and again with an empty cache. Prints milliseconds since the
navigation began: first contentful paint; interactive, when the summary, tabs and keys work; complete, when
the timeline, opened at once with its whole span, has drawn all records; and beside them the same browser's first contentful paint of the log-in page.

With --combined, a clinic holds the records and shares them with a hospital that has the same patient,
and the page is the hospital's: its own records and the copies together.

usage: Benchmarks/console.py [--combined] CAIRN [RECORDS [RUNS]]   (needs chromium and chromium-driver)
"""
import contextlib
import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "Scripts"))
from browser import Browser, driver  # noqa: E402

PAINT = "performance.getEntriesByName('first-contentful-paint')[0]?.startTime"
INTERACTIVE = "performance.getEntriesByName('interactive')[0]?.startTime"
COMPLETE = "performance.getEntriesByName('complete')[0]?.startTime"
SCRIPTS = """performance.getEntriesByType('resource').filter(r => r.name.endsWith('.js'))
             .reduce((sum, r) => sum + r.decodedBodySize, 0)"""
SHARING_SECONDS_MAX = 600


class Node:
    """A running node, and commands by its administrator."""

    def __init__(self, stack: contextlib.ExitStack, cairn: str, folder: str, *options: str) -> None:
        self.cairn = cairn
        self.wallet = f"{folder}/wallets/administrator.wallet"
        self.process = stack.enter_context(subprocess.Popen(
            [cairn, "serve", "--data", folder, "--listen", "localhost:0", *options],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        stack.callback(self.process.terminate)
        ready = next((line for line in self.process.stdout if line.startswith("ready ")), None)
        self.server = ready.split()[1] if ready else sys.exit("the node did not start")

    def command(self, *arguments: str) -> list[str]:
        return [self.cairn, *arguments, "--server", self.server, "--wallet", self.wallet]

    def run(self, *arguments: str) -> str:
        return subprocess.run(
            self.command(*arguments), check=True, capture_output=True, text=True).stdout.strip()

    def count(self, search: str) -> int:
        return json.loads(self.run("search", "--json", f"{search}&_summary=count"))["total"]


def single(stack: contextlib.ExitStack, cairn: str, folder: str) -> Node:
    node = Node(stack, cairn, f"{folder}/clinic", "--sample")
    node.run("load", f"{folder}/sample/clinic")
    return node


def combined(stack: contextlib.ExitStack, cairn: str, folder: str) -> Node:
    """The hospital's node, once it has all the clinic's copies."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        peers = f"127.0.0.1:{free.getsockname()[1]}"
    hospital = Node(
        stack, cairn, f"{folder}/hospital", "--sample", "--member", "Hospital", "--peer-listen", peers)
    invitation = stack.enter_context(subprocess.Popen(
        hospital.command("network", "invite", "--wait", "--yes"), text=True,
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
    stack.callback(invitation.terminate)
    link = next(line for line in invitation.stdout if line.startswith("https://")).strip()
    clinic = Node(stack, cairn, f"{folder}/clinic", "--member", "Clinic", "--join", link)
    hospital.run("load", f"{folder}/sample/hospital")
    clinic.run("load", f"{folder}/sample/clinic")
    with open(f"{folder}/sample/sample.json") as file:
        ids = {one["member"]: one["id"] for one in json.load(file)["persons"][0]["patients"]}
    here, there = (f"Observation?patient={ids[member]}" for member in ("hospital", "clinic"))
    expected = hospital.count(here) + clinic.count(there)
    clinic.run("share", ids["clinic"], "--with", "Hospital", "--include", "all")
    end = time.monotonic() + SHARING_SECONDS_MAX
    while hospital.count(here) < expected:
        if time.monotonic() > end:
            sys.exit("the clinic's records did not arrive")
        time.sleep(1)
    return hospital


def told(name, values):
    print(f"{name}: median {statistics.median(values):.0f} ms, "
          f"{min(values):.0f} to {max(values):.0f}, {len(values)} runs")


def main():
    arguments = [argument for argument in sys.argv[1:] if argument != "--combined"]
    prepare = combined if "--combined" in sys.argv else single
    cairn = os.path.realpath(arguments[0])
    records = int(arguments[1]) if len(arguments) > 1 else 5000
    runs = int(arguments[2]) if len(arguments) > 2 else 15
    print(f"load of the machine: {os.getloadavg()[0]:.1f}")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        subprocess.run(
            [cairn, "sample", "--patients", "1", "--timeline", str(records), "--out",
             f"{folder}/sample"], check=True, capture_output=True)
        node = prepare(stack, cairn, folder)
        server = node.server
        program, port = driver()
        try:
            browser = Browser(port)
            browser.devtools("Network.enable", {})
            browser.open(node.run("link"))
            browser.wait("document.querySelector('.find')")
            browser.open(f"{server}/patients")
            browser.wait("document.querySelector('#results a')")
            page = browser.run("return document.querySelector('#results a').href")
            paints, interactives, completes, frames = [], [], [], []
            for _ in range(runs):
                browser.devtools("Network.clearBrowserCache", {})
                browser.open(f"{server}/livez")
                browser.open(page)
                browser.wait(f"{INTERACTIVE} && {PAINT}")
                browser.run("document.getElementById('tab-timeline').click()")
                browser.wait("document.querySelector('#list li')")
                browser.run("document.querySelector('[data-span=all]').click()")
                browser.wait(COMPLETE)
                paints.append(browser.run(f"return {PAINT}"))
                interactives.append(browser.run(f"return {INTERACTIVE}"))
                completes.append(browser.run(f"return {COMPLETE}"))
            shown = browser.run("return document.getElementById('lanes-state').textContent")
            scripts = browser.run(f"return {SCRIPTS}")
            browser.devtools("Network.clearBrowserCookies", {})
            for _ in range(runs):
                browser.devtools("Network.clearBrowserCache", {})
                browser.open(f"{server}/livez")
                browser.open(server)
                browser.wait(PAINT)
                frames.append(browser.run(f"return {PAINT}"))
            browser.quit()
        finally:
            program.terminate()
    print(f"shown: {shown.split('.')[0]}; scripts: {scripts} bytes")
    told("first contentful paint", paints)
    told("interactive", interactives)
    told("complete", completes)
    told("log-in page, first contentful paint", frames)
    bound = statistics.median(frames)
    print(f"ratio of the log-in page to the patient's: paint {bound / statistics.median(paints):.2f}, "
          f"interactive {bound / statistics.median(interactives):.2f}")


if __name__ == "__main__":
    main()
