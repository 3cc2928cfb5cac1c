#!/usr/bin/env python3
"""Makes the screenshots in docs/images.

Starts the demo in a folder of its own, and takes a consultation, a pack's journey and a
claim with headless Chromium. Needs .build/release/cairn (`make build`), chromium and
chromium-driver (`Scripts/install-packages.sh --tests`).
"""
import os
import signal
import subprocess
import sys
import tempfile

from browser import Browser, driver

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
WIDTH = 1280
GUIDE_HEIGHT = 860
PATIENT = "Wrenfield"
CONSULTATION: dict[str, str] = {
    "note": "Productive cough and fever for five days. No chest pain.\nCrackles at the right base.\nReview in two days.",
    "diagnosis0.problem": "Pneumonia",
    "medicine0.medication": "Amoxicillin 500 mg capsules",
    "medicine0.dosage": "500 mg po tid for 5 days",
    "test0.test": "CRP",
}
WARM_PACK = "(01)09528731000027(21)IG77311001"
SECONDS_MAX = 300


def start(folder: str, port: int) -> subprocess.Popen:
    """Starts the demo, and waits until it is ready."""
    command = [f"{ROOT}/.build/release/cairn", "demo", "--data", folder, "--port", str(port)]
    network = subprocess.Popen(command, text=True, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT)
    said = ""
    for line in network.stdout:
        said += line
        if line.startswith("Ctrl-C"):
            return network
    sys.exit(f"the network did not start:\n{said}")


def log_in(browser: Browser, url: str, label: str) -> None:
    """Chooses a person on the start page, which leads to their own member."""
    browser.open(url)
    browser.run(f"document.querySelector('a[href$=\"#as={label}\"]').click()")
    browser.wait("location.pathname === '/home' && document.readyState === 'complete'")


def save(browser: Browser, name: str) -> None:
    browser.picture(f"{ROOT}/docs/images/{name}.png")
    print(f"docs/images/{name}.png")
    browser.quit()


def take_patient(driver_port: int, url: str, theme: str) -> None:
    browser = Browser(driver_port, 1366, 768, theme == "dark")
    log_in(browser, url, "doctor")
    browser.open(browser.run(f"return [...queue.querySelectorAll('a')].find((a) => a.text.includes({PATIENT!r})).href"))
    for name, text in CONSULTATION.items():
        browser.run(f"const field = document.getElementById('field-{name}'); field.value = {text!r};"
                    "field.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.wait("consultation.innerText.includes('Draft saved')")
    save(browser, f"console-{theme}")


def take_journey(driver_port: int, url: str) -> None:
    browser = Browser(driver_port, WIDTH, GUIDE_HEIGHT)
    log_in(browser, url, "hospital-pharmacist")
    browser.open(f"{url}/packs/journey?code={WARM_PACK}")
    browser.wait("document.querySelector('main').innerText.includes('14.8')")
    save(browser, "pack-journey")


def take_claim(driver_port: int, url: str) -> None:
    browser = Browser(driver_port, WIDTH, GUIDE_HEIGHT)
    log_in(browser, url, "insurer-officer")
    browser.run("[...document.links].find((link) => link.innerText.includes('MRI')).click()")
    browser.wait("location.pathname.startsWith('/claims/') && document.readyState === 'complete'")
    save(browser, "claim")


def main() -> None:
    port = int(os.environ.get("CAIRN_PORT", "18480"))
    url = f"http://localhost:{port}"
    signal.alarm(SECONDS_MAX)
    with tempfile.TemporaryDirectory() as folder:
        network = start(folder, port)
        program, driver_port = driver()
        try:
            for theme in ["light", "dark"]:
                take_patient(driver_port, url, theme)
            take_journey(driver_port, url)
            take_claim(driver_port, url)
        finally:
            program.terminate()
            network.send_signal(signal.SIGINT)
            network.communicate()


if __name__ == "__main__":
    main()
