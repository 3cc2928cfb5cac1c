#!/usr/bin/python3
"""Walks a clinic's morning in a running `cairn demo`."""

import argparse
import sys
import time

sys.dont_write_bytecode = True
from desk import ENTER, TAB, Browser, Desk, chromium  # noqa: E402

NOTE = "Productive cough for five days. Crackles at the right base. <u>No</u> chest pain."


class Morning(Desk):
    def __init__(self, browser: Browser, url: str, family: str) -> None:
        super().__init__(browser, url, "morning")
        self.family = family
        # A zone in which it is about ten in the morning.
        offset = (time.gmtime().tm_hour - 10 + 12) % 24 - 12
        browser.devtools("Emulation.setTimezoneOverride", {"timezoneId": f"Etc/GMT{offset:+d}"})

    def holds(self, name: str, text: str) -> None:
        self.browser.wait(f"document.getElementById('field-{name}')?.value === {text!r}")

    def fits(self, name: str) -> None:
        if excess := self.browser.run("return consultation.scrollHeight - consultation.clientHeight"):
            self.faults.append(f"{name}: {excess} px too tall")

    def prints(self, text: str) -> None:
        """On paper, neither the banner nor the safety check may appear."""
        self.browser.devtools("Emulation.setEmulatedMedia", {"media": "print"})
        printed = self.browser.run("return document.body.innerText")
        self.browser.devtools("Emulation.setEmulatedMedia", {"media": ""})
        assert self.family in printed and text in printed and "Allergies" not in printed, printed

    def book(self) -> None:
        self.log_in("clerk")
        self.open("/care/register")
        self.type("given", f"Imani{TAB}{self.family}{TAB}0517{1950 + sum(self.family.encode()) % 50}")
        self.click("Register")
        self.find(".banner")
        self.chart = self.browser.run("return location.pathname")
        self.open("/care/schedule")
        self.click("Free")
        self.see("Book an appointment")
        self.type("q", self.family + ENTER)
        self.click(self.family)
        self.type("reason", "Cough" + ENTER)
        self.click("Check in", within=self.family)
        self.find("#queue", self.family)
        self.look("front-desk", "Came")
        self.click("Solberg")
        self.look("week", "The week of")

    def triage(self) -> None:
        self.log_in("nurse")
        self.click("Triage", within=self.family)
        self.type("systolic", TAB.join(["122", "76", "94", "20", "38.3", "97", "0", "64", "167", "A"]))
        self.browser.ask("POST", "/refresh")
        self.holds("height", "167")
        self.look("triage", "typed earlier")
        self.click("Save")
        self.see("BMI 22.9")
        self.open("/care/ward")
        self.look("ward", "Free beds")
        self.click("Medication round")
        self.look("round", "prescribed at this site")

    def consult(self) -> str:
        self.log_in("doctor")
        self.look("queue", "NEWS2 2, from 7 of 7")
        self.clicks = 0
        self.click("Call in", within=self.family)
        self.find("#field-note:focus")
        self.keep_typing()
        self.type("diagnosis0.problem", "Pneumonia" + TAB)
        self.type("medicine0.medication", f"Amoxicillin 500 mg capsules{TAB}500 mg po tid for 5 days")
        self.type("test0.test", "CRP" + TAB)
        self.look("consultation", "Draft saved")
        self.fits("consultation")
        self.click("Review", selector=".side button")
        self.look("review", "500 mg by mouth 3 times a day for 5 days")
        self.fits("review")
        self.click("Sign and save")
        self.look("visit", "Visit summary")
        print(f"the consultation took {self.clicks} clicks")
        assert self.clicks <= 8
        for text in ("Cough", "38.3", NOTE, "Pneumonia", "reactive protein"):
            self.see(text)
        self.click("Amoxicillin")
        self.look("prescription", "for the prescriber")
        self.prints("Amoxicillin")
        return self.text("#token")

    def keep_typing(self) -> None:
        """The note outlasts Back, the end of the session, and a tab that has lost its storage."""
        clicks = self.clicks
        self.press(NOTE[:10])
        for step in ("/back", "/forward"):
            self.browser.ask("POST", step)
        self.holds("note", NOTE[:10])
        self.browser.devtools("Network.clearBrowserCookies", {})
        self.type("note", NOTE[10:])
        self.see("Not saved")
        assert "cough" not in self.browser.run("return JSON.stringify(sessionStorage)")
        self.log_in("doctor")
        self.open(self.chart)
        self.see("Draft saved")
        self.browser.run("sessionStorage.clear()")
        self.browser.ask("POST", "/refresh")
        self.holds("note", NOTE)
        self.clicks = clicks

    def dispense(self, token: str) -> None:
        self.log_in("hospital-pharmacist")
        self.type("token", token + ENTER)
        self.see(self.family)
        self.type("product", "Amoxicillin 500 mg capsules" + TAB)
        self.click("Dispense")
        self.look("dispense", "Dispensed: 15")
        self.prints("3 times a day")

    def pay(self) -> None:
        self.log_in("clerk")
        self.open("/care/invoices")
        self.click(self.family)
        self.see("A confidential item has no price")
        assert "Amoxicillin" not in self.text("main")
        self.type("others", "0")
        self.click("Blood test", selector="label")
        self.press(f"1{ENTER}")
        self.click("Take payment")
        self.see("To pay: 0.00 USD")
        self.look("receipt", "Total: 52.50 USD")
        self.prints("52.50")


def main() -> str | int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", help="of the demo's hospital")
    parser.add_argument("family", nargs="?", default="Mwangi", help="a family name that no patient has")
    options = parser.parse_args()
    with chromium() as browser:
        morning = Morning(browser, options.url, options.family)
        morning.book()
        morning.triage()
        morning.dispense(morning.consult())
        morning.pay()
    return "\n".join(morning.faults) or 0


if __name__ == "__main__":
    sys.exit(main())
