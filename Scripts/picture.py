#!/usr/bin/env python3
"""Makes the README's pictures, docs/images/console-light.png and docs/images/console-dark.png.

Starts a sample network as `make run` does, in a folder of its own, logs the hospital's doctor in
with headless Chromium, and takes the main patient's page. Needs .build/release/cairn
(`make build`), chromium and chromium-driver (`Scripts/install-packages.sh --tests`).
"""
import os
import signal
import subprocess
import sys
import tempfile

from browser import Browser, driver

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
WIDTH, HEIGHT = 1280, 1100
WHO = "doctor"
PATIENT = "Castellanos"
SECONDS_MAX = 120


def start(folder, port):
    """Starts both members, and waits until they are loaded."""
    command = [f"{ROOT}/.build/release/cairn", "demo", "--data", folder, "--port", str(port)]
    network = subprocess.Popen(command, text=True, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT)
    said = ""
    for line in network.stdout:
        said += line
        if line.startswith("Ctrl-C"):
            return network
    sys.exit(f"the network did not start:\n{said}")


def main():
    port = int(os.environ.get("CAIRN_PORT", "18480"))
    signal.alarm(SECONDS_MAX)
    with tempfile.TemporaryDirectory() as folder:
        network = start(folder, port)
        program, driver_port = driver()
        try:
            for theme in ["light", "dark"]:
                browser = Browser(driver_port, WIDTH, HEIGHT, theme == "dark")
                browser.open(f"http://localhost:{port}/#as={WHO}")
                browser.wait("location.pathname === '/home'")
                browser.open(f"http://localhost:{port}/patients?q={PATIENT}")
                browser.wait("document.querySelector('main a[href*=\"/patients/\"]')")
                browser.run("document.querySelector('main a[href*=\"/patients/\"]').click()")
                browser.wait("document.querySelector('#list li')")
                browser.picture(f"{ROOT}/docs/images/console-{theme}.png")
                print(f"docs/images/console-{theme}.png")
                browser.quit()
        finally:
            program.terminate()
            network.send_signal(signal.SIGINT)
            network.communicate()


main()
