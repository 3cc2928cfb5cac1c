"""Somebody at the console of a running `cairn demo`, with real clicks and keys. axe checks each page."""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "Scripts"))
from browser import HEADLESS_SHELL, SECONDS_MAX, Browser, driver  # noqa: E402

WIDTH, HEIGHT = 1366, 768
TAB, ENTER = "\ue004", "\ue007"


@contextmanager
def chromium() -> Iterator[Browser]:
    """Prints the page on which a story fails."""
    program, port = driver()
    browser = Browser(port, WIDTH, HEIGHT, binary=HEADLESS_SHELL)
    try:
        yield browser
    except BaseException:
        print(browser.run("return document.body.innerText"))
        raise
    finally:
        browser.quit()
        program.kill()


class Desk:
    def __init__(self, browser: Browser, url: str, story: str) -> None:
        """`url` is the hospital's, and `story` starts the names of the screenshots."""
        self.browser, self.url, self.story = browser, url, story
        self.axe = (ROOT / subprocess.check_output([ROOT / "Scripts/axe.sh"], text=True).strip()).read_text("utf-8")
        self.clicks = 0
        self.faults: list[str] = []

    def add_authenticator(self) -> None:
        self.browser.ask("POST", "/webauthn/authenticator", {
            "protocol": "ctap2", "transport": "internal", "hasResidentKey": True,
            "hasUserVerification": True, "isUserVerified": True})

    def find(self, selector: str, text: str = "", within: str = "") -> str:
        found = (f"[...document.querySelectorAll({selector!r})].find((one) => one.checkVisibility() && !one.disabled"
                 f" && one.innerText.includes({text!r}) && (one.closest('tr, li')?.innerText ?? '').includes({within!r}))")
        self.browser.wait(f"document.readyState === 'complete' && {found}")
        return f"/element/{next(iter(self.browser.run('return ' + found).values()))}"

    def text(self, selector: str, text: str = "") -> str:
        return str(self.browser.ask("GET", self.find(selector, text) + "/text"))

    def click(self, text: str, within: str = "", selector: str = "main :is(a, button, summary)") -> None:
        self.browser.ask("POST", self.find(selector, text, within) + "/click")
        self.clicks += 1

    def press(self, keys: str) -> None:
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.browser.ask("POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def type(self, name: str, keys: str) -> None:
        self.click("", selector=f"main [name='{name}']")
        self.press(keys)

    def fill(self, values: dict[str, str]) -> None:
        """For lists and dates, whose keys differ between locales."""
        for name, value in values.items():
            self.find(f"main [name='{name}']")
            self.browser.run(f"document.querySelector(\"main [name='{name}']\").value = {value!r}")

    def save(self, values: dict[str, str]) -> None:
        self.fill(values)
        self.click("", selector="form.form button.first")

    def see(self, text: str) -> None:
        self.find("main", text)

    def reload_until(self, text: str) -> None:
        """Waits for what another member has done."""
        end = time.monotonic() + SECONDS_MAX
        while text not in self.text("main"):
            if time.monotonic() > end:
                sys.exit(f"the page never came to: {text}")
            self.browser.ask("POST", "/refresh")

    def open(self, path: str) -> None:
        self.browser.open(self.url + path)

    def log_in(self, label: str) -> None:
        self.browser.devtools("Network.clearBrowserCookies", {})
        self.open("/")
        self.click("", selector=f'a[href$="#as={label}"]')
        self.find("[data-do=leave]")

    def look(self, name: str, text: str) -> None:
        self.see(text)
        (ROOT / ".build/screenshots").mkdir(exist_ok=True)
        self.browser.picture(ROOT / f".build/screenshots/{self.story}-{name}.png")
        found = self.browser.run(self.axe + ";return window.axe.run({preload: false}).then((all) => all.violations)")
        self.faults += [f"{name}: {one['id']} at {one['nodes'][0]['html'][:150]}" for one in found]
        if self.browser.run(f"return document.documentElement.scrollWidth > {WIDTH} || !!document.querySelector('main u')"):
            self.faults.append(f"{name}: scrolls sideways, or typed markup became an element")
