"""Headless Chromium, driven over WebDriver (W3C) by Debian's chromium-driver. For scripts."""
import base64
import json
import socket
import subprocess
import sys
import time
import urllib.request

SECONDS_MAX = 30
# The same engine without the browser around it, which takes half the CPU.
# Not the script in /usr/bin: the driver would end only that, and leave the engine running.
HEADLESS_SHELL = "/usr/lib/chromium/chromium-headless-shell"


class Browser:
    """Headless Chromium over WebDriver (W3C)."""

    def __init__(self, port, width=1280, height=860, dark=False, binary="/usr/bin/chromium"):
        self.url = f"http://127.0.0.1:{port}/session"
        arguments = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                     "--hide-scrollbars", "--accept-lang=en-US,en", f"--window-size={width},{height}",
                     # The address bar is a web page too.
                     "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup"]
        made = self.ask("POST", "", {"capabilities": {"alwaysMatch": {
            "browserName": "chrome", "goog:chromeOptions": {"binary": binary, "args": arguments}}}})
        self.url += "/" + made["sessionId"]
        self.devtools("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})
        self.devtools("Emulation.setEmulatedMedia", {"features": [
            {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]})

    def ask(self, method, path, body=None):
        request = urllib.request.Request(
            self.url + path, method=method, headers={"content-type": "application/json"},
            data=json.dumps(body or {}).encode() if method == "POST" else None)
        with urllib.request.urlopen(request, timeout=60) as answer:
            return json.load(answer)["value"]

    def devtools(self, command, parameters):
        return self.ask("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def open(self, url):
        self.ask("POST", "/url", {"url": url})

    def run(self, script):
        return self.ask("POST", "/execute/sync", {"script": script, "args": []})

    def wait(self, condition):
        end = time.monotonic() + SECONDS_MAX
        while not self.run(f"return Boolean({condition})"):
            if time.monotonic() > end:
                sys.exit(f"the page never came to: {condition}")
            time.sleep(0.05)

    def picture(self, path):
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.ask("GET", "/screenshot")))

    def quit(self):
        self.ask("DELETE", "")


def driver():
    """chromedriver on a port that is free. Left to itself, it picks one that is free only for IPv6."""
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        port = reserved.getsockname()[1]
        program = subprocess.Popen(["chromedriver", f"--port={port}"], text=True, stdout=subprocess.PIPE)
        if any("started successfully" in line for line in program.stdout):
            return program, port
    sys.exit("chromedriver did not start")
