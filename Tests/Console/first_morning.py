#!/usr/bin/python3
"""Walks a lone clinic's first morning, from the link of a new node to a cash book that adds up."""

import argparse
import sys
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

sys.dont_write_bytecode = True
from desk import ENTER, TAB, Browser, Desk, chromium  # noqa: E402

# At any time, one of these has some hours of its day left.
ZONES = ["Pacific/Auckland", "Asia/Kathmandu", "America/Los_Angeles"]


class FirstMorning(Desk):
    """The doctor who owns the clinic does everything, in a browser that stays in UTC."""

    def __init__(self, browser: Browser, link: str) -> None:
        super().__init__(browser, link.split("/setup")[0], "first-morning")
        self.zone = min(ZONES, key=lambda name: abs(datetime.now(ZoneInfo(name)).hour - 10))
        self.now = datetime.now(ZoneInfo(self.zone))
        browser.devtools("Emulation.setTimezoneOverride", {"timezoneId": "UTC"})
        self.add_authenticator()
        browser.open(link)

    def go(self, label: str) -> None:
        if not self.browser.run(f"return document.querySelector('nav.pages > div').innerText.includes({label!r})"):
            self.click("All pages", selector="nav.pages summary")
        self.click(label, selector="nav.pages a")

    def set_up(self) -> None:
        self.click("", selector="#step-passkey a")
        self.click("", selector="#make[data-ready]")
        self.click("", selector="#state[data-registered] a")
        self.click("Open the checklist")
        self.click("Set the name")
        self.save({"name": "Quay Street Clinic"})
        self.click("", selector="#sign")
        self.click("Add your name")
        self.save({"name": "Dr. Aroha Ngata"})
        self.click("Clinic profile")
        self.fill({"zone": self.zone, "address": "1 Quay Street", "telephone": "06 555 0100",
                   "hospitals": "Bay Hospital, 2 Hill Road"})
        self.look("profile", "Time zone")
        self.save({})
        self.click("Add sessions")
        start = self.now + timedelta(minutes=40 - self.now.minute % 20)
        self.first_slot = start.strftime("%H:%M")
        self.save({"time": start.strftime("%Y-%m-%dT%H:%M"), "hours": "2"})
        self.see(f"{self.first_slot} Free")
        self.go("Setup")
        self.click("Price list")
        self.save({"title": "Consultation", "price": "40", "currency": "NZD"})
        self.see("40.00 NZD")
        self.go("Setup")
        self.click("All pages", selector="nav.pages summary")
        self.look("checklist", f"Times are in {self.zone}")
        assert "Votes" not in self.text("nav.pages")

    def book(self) -> None:
        self.open("/care/register")
        self.save({"given": "Mere", "family": "Tane", "born": "1968-08-06", "gender": "female",
                   "phone": "+64 21 555 0142", "national": "ZZZ0016"})
        self.look("chart", "P-1")
        self.chart = self.browser.run("return location.pathname")
        self.go("Front desk")
        self.click(f"{self.first_slot} Free")
        self.type("q", "021 555 0142" + ENTER)
        self.look("search", "Mere Tane")
        self.click("Mere Tane")
        self.type("reason", "Cough" + ENTER)
        self.click(f"{self.first_slot} Mere Tane")
        self.click("Move appointment")
        self.look("move", "Choose a free slot")
        self.click("Free")
        self.save({})
        self.click("Check in", within="Tane")
        self.click("Undo check-in")
        self.click("Check in", within="Tane")
        self.find("#queue", "Tane")
        self.look("front-desk", "Came")

    def consult(self) -> None:
        self.click("Call in")
        self.find("#field-note:focus")
        self.press("Cough for five days. Crackles at the right base.")
        self.type("diagnosis0.problem", "Pneumonia" + TAB)
        self.type("medicine0.medication", f"Amoxicillin 500 mg capsules{TAB}500 mg po tid for 5 days")
        self.click("Review", selector=".side button")
        self.click("Sign and save")
        self.look("visit", "Visit summary")
        self.click("Amoxicillin")
        self.look("prescription", "1 Quay Street")
        self.find(".paper .signature", "Ngata")
        self.open(self.chart)
        self.click("More", selector="main summary")
        self.look("menu", "Refer")
        self.click("Refer")
        self.type("to", "Bay" + ENTER)
        self.save({"topic": "Chest X-ray", "question": "Please image her chest."})
        self.look("referral", "Cairn sends nothing to Bay Hospital")

    def settle(self) -> None:
        self.go("Cash desk")
        self.click("Mere Tane")
        self.type("price-1", "7.50")
        self.type("count-1", "1")
        self.look("invoice", "Amoxicillin")
        self.click("Issue invoice")
        self.see("Total: 47.50 NZD")
        self.click("Take payment")
        self.click("Refund", selector="main summary")
        self.type("refund", "7.50")
        self.type("refund-reason", "Capsules returned" + ENTER)
        self.look("receipt", "-7.50 NZD")
        self.click("Cash book")
        self.type("counted-NZD", "40" + ENTER)
        self.look("cash-book", "Day closed")
        self.see("Takings: 40.00 NZD")
        amounts = self.browser.run("return [...document.querySelectorAll('#entries td:last-child')].map((td) => td.innerText)")
        assert amounts == ["47.50 NZD", "-7.50 NZD"], amounts
        paid = datetime.strptime(self.text("#entries tbody tr > *"), "%H:%M")
        assert ((paid - self.now.replace(tzinfo=None)).seconds + 60) % 86_400 < 1_800, paid
        self.click("Monthly report")
        self.look("report", "Pneumonia")


def main() -> str | int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("link", help="which a new node prints for its first administrator")
    with chromium() as browser:
        morning = FirstMorning(browser, parser.parse_args().link)
        morning.set_up()
        morning.book()
        morning.consult()
        morning.settle()
    return "\n".join(morning.faults) or 0


if __name__ == "__main__":
    sys.exit(main())
