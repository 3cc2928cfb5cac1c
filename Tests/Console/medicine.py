#!/usr/bin/python3
"""Follows a medicine from its manufacturer to a recall, across the members of a running `cairn demo`."""

import argparse
import sys

sys.dont_write_bytecode = True
from desk import ENTER, TAB, Browser, Desk, chromium  # noqa: E402

GTIN = "09528731000904"
MEDICINE = "Cetirizine 10 mg tablets"
PATIENT = "Maren Castellanos"
# The patient's plan pays nine tenths.
BILLED, DUE = "24.00", "21.60 USD"
REASON = "The leaflet is <u>wrong</u>"


class Medicine(Desk):
    def __init__(self, browser: Browser, url: str, lot: str) -> None:
        super().__init__(browser, url, "medicine")
        self.lot = lot

    def go(self, page: str) -> None:
        in_menu = "return [...document.querySelectorAll('nav.pages details a')].map((link) => link.textContent)"
        if page in self.browser.run(in_menu):
            self.click("All pages", selector="nav.pages summary")
        self.click(page, selector="nav.pages a")

    def choose(self, name: str, option: str) -> None:
        self.browser.ask("POST", self.find(f"main select[name='{name}']") + "/value", {"text": option})

    def make(self) -> list[str]:
        self.log_in("supply-chain-officer")
        self.click("Register a product")
        self.type("gtin", TAB.join([GTIN, MEDICINE, "15", "25"]) + ENTER)
        self.click("Stock")
        self.click("Commission packs")
        self.type("gtin", TAB.join([GTIN, self.lot, "12312099"]))
        self.type("count", "3" + ENTER)
        self.look("commissioned", "Codes to print")
        packs = self.text("pre.codes").splitlines()
        assert len(packs) == 3, packs
        self.click("Stock")
        self.click("Ship")
        self.choose("to", "Linden Pharmacy")
        self.type("codes", ENTER.join(packs))
        self.click("Ship")
        self.see("Shipped 3 packs")
        return packs

    def prescribe(self) -> None:
        self.log_in("doctor")
        self.open("/patients?q=Castellanos")
        self.click("Maren")
        self.click("Prescribe")
        self.find("[name='medicine0.medication']:focus")
        self.press(MEDICINE + TAB)
        self.click("More fields")
        self.type("medicine0.dose", "10")
        for name, option in ("doseUnit", "mg"), ("route", "by mouth"), ("frequency", "once a day"):
            self.choose(f"medicine0.{name}", option)
        self.type("medicine0.days", "60")
        self.look("more-fields", "Draft saved")
        self.click("Review", selector=".side button")
        self.look("review", "60 tablets")
        self.click("Sign and save")
        self.see("for the prescriber")

    def collect(self) -> tuple[str, str]:
        """The patient brings her token and her policy's number."""
        self.log_in("patient")
        self.go("Prescriptions")
        self.click(MEDICINE)
        self.look("token", MEDICINE)
        token = self.text("#token")
        self.go("Insurance")
        self.click("Meridian Health", selector="#policies a")
        return token, self.text("main dl", "Policy number").split("Policy number")[1].strip()

    def receive(self) -> None:
        self.log_in("pharmacist")
        self.reload_until(self.lot)
        self.look("goods-in", f"3 × {MEDICINE}")
        self.click("Receive", within=self.lot)
        self.see("Received 3 packs")

    def dispense(self, token: str, packs: list[str]) -> None:
        self.go("Dispense")
        self.type("token", token + ENTER)
        self.see(PATIENT)
        self.type("pack", ENTER.join(packs))
        self.look("counter", "10 mg by mouth")
        self.click("Dispense")
        self.look("dispensed", "Dispensed: 60")
        for pack in packs:
            self.verify(pack, "Already dispensed")

    def verify(self, pack: str, verdict: str) -> None:
        self.go("Verify a pack")
        self.browser.wait("!document.querySelector('#result')")
        self.type("code", pack + ENTER)
        self.find("#result", verdict)

    def claim(self, policy: str) -> None:
        self.go("Billing")
        self.click(MEDICINE, selector="#dispenses a")
        self.choose("insurer", "Meridian Health")
        self.type("name", PATIENT)
        self.type("policy", policy)
        self.type("amount-1", BILLED)
        self.look("claim-form", "Submit a claim")
        self.click("Send to insurer")
        self.find("#outcome")
        self.reload_until("Approved")
        self.look("claim", DUE)

    def pay(self) -> None:
        self.log_in("insurer-officer")
        self.find("main li", DUE)
        self.look("claims-to-pay", MEDICINE)
        self.click("Start a payment run")
        self.see("Sign the ticked payments")
        # The hospital's claims stay for other tests.
        others = "main label:has(:checked)"
        for label in self.browser.run(f"return [...document.querySelectorAll({others!r})].map((one) => one.innerText)"):
            if MEDICINE not in label:
                self.click(label, selector=others)
        self.type("reference", f"Run {self.lot}")
        self.look("payment-run", f"Linden Pharmacy: {DUE} due")
        self.click("Sign payments")
        self.look("transfers", "paid 1 of 1")
        self.find("#transfers tr", DUE)

    def recall(self) -> None:
        self.log_in("supply-chain-officer")
        self.go("Recall")
        self.type("gtin", TAB.join([GTIN, self.lot, REASON]) + ENTER)
        self.see(f"Recalled lot {self.lot}")
        self.click("Stock")
        self.look("recall", REASON)
        assert "Castellanos" not in self.text("body")

    def warn(self, unsold: str) -> None:
        self.log_in("pharmacist")
        self.reload_until(REASON)
        self.find("#recalls li", "1 to set aside", within=self.lot)
        self.look("recalled", "patients to contact")
        self.click(MEDICINE, selector="#recalled-dispenses a")
        self.look("patient-to-contact", PATIENT)
        self.verify(unsold, "Recalled")
        self.look("unsold-pack", self.lot)
        assert "Dispense without" not in self.text("main")
        self.log_in("patient")
        self.reload_until(f"Your pack of {MEDICINE} (lot {self.lot}) has been recalled")
        self.look("notice", "Contact Linden Pharmacy")


def main() -> str | int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", help="of the demo's hospital")
    parser.add_argument("lot", nargs="?", default="CZ5501", help="a lot number that the demo does not have")
    options = parser.parse_args()
    with chromium() as browser:
        medicine = Medicine(browser, options.url, options.lot)
        *sold, unsold = medicine.make()
        medicine.prescribe()
        token, policy = medicine.collect()
        medicine.receive()
        medicine.dispense(token, sold)
        medicine.claim(policy)
        medicine.pay()
        medicine.recall()
        medicine.warn(unsold)
    return "\n".join(medicine.faults) or 0


if __name__ == "__main__":
    sys.exit(main())
