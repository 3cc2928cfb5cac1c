#!/usr/bin/python3
"""Follows docs/guides/network.md from four empty nodes to a stopped prescription, a fill and a paid claim."""

import argparse
import os
import pty
import re
import shlex
import subprocess
import sys
import threading
from contextlib import ExitStack, suppress
from pathlib import Path

sys.dont_write_bytecode = True
from desk import ENTER, SECONDS_MAX, TAB, Browser, Desk, chromium  # noqa: E402

PATIENT = {"given": "Ada", "family": "Byron", "born": "1980-05-17", "gender": "female", "national": "756.1234"}
MEDICINE = "Doxycycline 100 mg capsules"


class Node:
    """The one command that a member runs, on a terminal."""

    def __init__(self, program: str, folder: Path, arguments: list[str]) -> None:
        folder.mkdir()
        self.terminal, device = pty.openpty()
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", program, *arguments, "--listen", "127.0.0.1:0"],
            cwd=folder, stdin=subprocess.DEVNULL, stdout=device, stderr=device)
        os.close(device)
        self.printed = ""
        self.news = threading.Condition()
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        """A terminal that nobody reads would block the node. Reading fails once the node has exited."""
        with suppress(OSError), open(self.terminal, encoding="utf-8") as lines:
            for line in lines:
                with self.news:
                    self.printed += line
                    self.news.notify()

    def read(self, pattern: str) -> str:
        """Waits until the node prints a match."""
        with self.news:
            found = self.news.wait_for(lambda: re.search(pattern, self.printed), 2 * SECONDS_MAX)
        return found[1] if found else sys.exit(f"the node never printed {pattern}:\n{self.printed}")

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


class Member(Desk):
    """A member's first administrator, in a browser of their own, who also does its work."""

    def __init__(self, browser: Browser, node: Node, name: str) -> None:
        link = node.read(r"(http://\S+/setup#login=\S+)\s")
        super().__init__(browser, link.split("/setup")[0], "founding")
        self.add_authenticator()
        browser.open(link)
        self.click("", selector="#step-passkey a")
        self.click("", selector="#make[data-ready]")
        self.find("#state[data-registered] a")
        self.open("/setup")
        self.click("Add your name")
        self.save({"name": f"Owner of {name}"})
        self.find("#step-introduction.passed")

    def sign(self, until: str) -> None:
        self.click("", selector="#sign")
        self.browser.wait(f"location.pathname === {until!r}")

    def invite(self, name: str, kind: str) -> str:
        """Returns the command for the newcomer."""
        self.open("/setup")
        self.click("Invite a member")
        self.click("", selector=f"[name=kind][value={kind}]")
        self.look("invite", "What kind of organisation joins?")
        self.save({"name": name})
        self.look("invitation", "Valid until")
        return self.text("#invitation")

    def propose(self, name: str, fingerprint: str) -> None:
        self.click("See who asks to join")
        self.reload_until(name)
        self.click(name)
        assert self.text("#fingerprint") == fingerprint
        self.click("", selector="[name=compared]")
        self.look("request", "Its first administrator")
        self.save({})
        self.sign(until="/members")

    def approve(self, act: str) -> None:
        self.open("/home")
        self.reload_until(act)
        self.look("vote", "Its fingerprint begins with")
        self.click("Approve")
        self.sign(until="/votes")

    def register(self) -> str:
        """Returns the path of her chart."""
        self.open("/care/register")
        self.save(PATIENT)
        self.find(".banner")
        return str(self.browser.run("return location.pathname"))

    def pages(self) -> str:
        self.open("/home")
        return str(self.browser.run("return document.querySelector('nav.pages').textContent"))


class Network:
    def __init__(self, stack: ExitStack, program: str, folder: Path, peer_port: int) -> None:
        self.stack, self.program, self.folder = stack, program, folder
        node = self.start("City Hospital", "cairn serve --data ./data --member 'City Hospital' --kind hospital"
                                           f" --peer-listen 127.0.0.1:{peer_port}")
        self.hospital = Member(stack.enter_context(chromium()), node, "City Hospital")
        self.practice = self.admit("Hill Practice", "practice", [])
        self.pharmacy = self.admit("Linden's Pharmacy", "pharmacy", [self.practice])
        self.insurer = self.admit("Meridian Health", "insurer", [self.pharmacy])

    def start(self, name: str, command: str) -> Node:
        node = Node(self.program, self.folder / name, shlex.split(command)[1:])
        self.stack.callback(node.stop)
        return node

    def admit(self, name: str, kind: str, voters: list[Member]) -> Member:
        node = self.start(name, self.hospital.invite(name, kind))
        self.hospital.propose(name, node.read(r"authority (\w{64})"))
        for voter in voters:
            voter.approve(f"admit {name} as")
        return Member(self.stack.enter_context(chromium()), node, name)

    def check_rights(self) -> None:
        """The admissions were the only votes."""
        self.insurer.look("checklist", "Give staff their role")
        assert "Register or import patients" not in self.insurer.text("main")
        self.insurer.open("/members")
        self.insurer.look("members", "Meridian Health")
        rows = self.insurer.browser.run(
            "return [...document.querySelectorAll('#members tbody tr')].map((tr) => tr.innerText)")
        assert [row.split()[2:] for row in rows] == [
            ["Hospital", "Yes"], ["Practice", "Yes"], ["Pharmacy", "No"], ["Insurer", "No"]], rows
        for member, has, lacks in ((self.insurer, "Claims", "Patients"), (self.pharmacy, "Dispense", "Ward"),
                                   (self.practice, "Front desk", "Dispense")):
            pages = member.pages()
            assert has in pages and lacks not in pages, pages

    def share_an_allergy(self) -> str:
        """Returns the path of the patient's chart at the practice."""
        hospital, practice = self.hospital, self.practice
        hospital.register()
        hospital.click("More", selector="main summary")
        hospital.click("Allergy")
        hospital.save({"substance": "Penicillin", "reaction": "Anaphylaxis", "criticality": "high"})
        hospital.find(".banner", "Penicillin")
        chart = practice.register()
        practice.reload_until("Request access")
        practice.click("Request access")
        practice.save({"reason": "She is my patient, and needs an antibiotic."})
        practice.see("City Hospital")
        hospital.open("/home")
        hospital.reload_until("Hill Practice")
        hospital.click("Hill Practice")
        hospital.click("Sign and share")
        hospital.see("Granted")
        practice.open(chart)
        practice.reload_until("Penicillin")
        return chart

    def prescribe(self) -> str:
        """Returns the token of the second choice, since the first is stopped."""
        practice = self.practice
        practice.click("More", selector="main summary")
        practice.click("Open visit")
        practice.save({"reason": "Cough"})
        practice.find("#field-note")
        practice.type("medicine0.medication", f"Amoxicillin 500 mg capsules{TAB}500 mg po tid for 5 days")
        practice.click("Review", selector=".side button")
        practice.look("alert", "Severe. Allergy: Penicillin is recorded at City Hospital")
        practice.click("Sign and save")
        practice.see("Reason for overriding: Fill in this field")
        practice.click("Edit", selector=".side button")
        practice.fill({"medicine0.medication": ""})
        practice.type("medicine0.medication", f"{MEDICINE}{TAB}100 mg po bid for 5 days")
        practice.click("Review", selector=".side button")
        practice.see("10 capsules")
        practice.click("Sign and save")
        practice.see("Visit summary")
        assert "Amoxicillin" not in practice.text("main")
        practice.click(MEDICINE)
        return practice.text("#token")

    def fill(self, token: str) -> None:
        self.pharmacy.open("/home")
        self.pharmacy.type("token", token + ENTER)
        self.pharmacy.see("Ada Byron")
        self.pharmacy.type("product", MEDICINE + TAB)
        self.pharmacy.click("Dispense")
        self.pharmacy.look("fill", "Dispensed: 10")

    def bill(self, chart: str) -> None:
        practice, insurer = self.practice, self.insurer
        practice.open(chart)
        practice.click("More", selector="main summary")
        practice.click("Billing")
        practice.click("", selector="#visits a")
        practice.type("amount-1", "60")
        practice.click("Send to insurer")
        practice.find("#outcome")
        claim = practice.browser.run("return location.pathname")
        insurer.open("/claims")
        insurer.reload_until("Ada Byron")
        insurer.click("Ada Byron")
        insurer.click("Decide")
        insurer.click("Approve", selector="main label")
        insurer.click("Save decision")
        insurer.click("Pay")
        insurer.save({"reference": "Transfer 1"})
        insurer.see("Transfer 1")
        practice.open(claim)
        practice.reload_until("Confirm payment")
        practice.click("Confirm payment")
        practice.click("Sign receipt")
        practice.look("paid", "Hill Practice has confirmed the payment")
        practice.see("60.00 USD")


def main() -> str | int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the absolute path of cairn")
    parser.add_argument("folder", type=Path, help="an empty one, for the nodes' data")
    parser.add_argument("port", type=int, help="a free one, at which the founder listens for peers")
    options = parser.parse_args()
    with ExitStack() as stack:
        network = Network(stack, options.program, options.folder, options.port)
        network.check_rights()
        chart = network.share_an_allergy()
        network.fill(network.prescribe())
        network.bill(chart)
    members = network.hospital, network.practice, network.pharmacy, network.insurer
    return "\n".join(fault for member in members for fault in member.faults) or 0


if __name__ == "__main__":
    sys.exit(main())
