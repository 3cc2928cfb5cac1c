#!/usr/bin/env python3
"""Signs real applications in at a node, and has them read, search and write. Run by
Scripts/check-smart.sh, which installs them.

usage: Scripts/check-smart.py CAIRN DATA URL
"""
import http.server
import json
import os
import queue
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request
import uuid
from collections.abc import Callable

import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from fhirclient.client import FHIRClient
from fhirclient.models.basic import Basic
from fhirclient.models.codeableconcept import CodeableConcept
from fhirclient.models.observation import Observation
from fhirclient.models.patient import Patient
from fhirclient.server import FHIRPermissionDeniedException, FHIRServer
from fhirpy import SyncFHIRClient

from browser import Browser, driver

CAIRN, DATA, URL = sys.argv[1:]
WALLET = f"{DATA}/wallets/administrator.wallet"
SECONDS_MAX = 60


def cairn(*arguments):
    """What a command prints."""
    environment = dict(os.environ, CAIRN_SERVER=URL, CAIRN_WALLET=WALLET)
    return subprocess.run([CAIRN, *arguments], env=environment, check=True, text=True,
                          stdout=subprocess.PIPE).stdout.strip()


def check(is_so, what):
    """Ends with an error where something is not so."""
    if not is_so:
        sys.exit(f"not so: {what}")
    print(f"ok: {what}")


def ids(kind, client):
    """The ids of what an application finds of a type."""
    return {one.id for one in kind.where({}).perform_resources_iter(client.server)}


def store(kind, **fields):
    """Makes a resource as the node's administrator; gives its id."""
    request = urllib.request.Request(
        f"{URL}/fhir/{kind}", json.dumps({"resourceType": kind, **fields}).encode(),
        {"Authorization": f"Bearer {cairn('token')}", "Content-Type": "application/fhir+json"})
    with urllib.request.urlopen(request, timeout=SECONDS_MAX) as answer:
        return json.load(answer)["id"]


class Site(http.server.BaseHTTPRequestHandler):
    """The application's own site: a link to the node, and the place where people come back."""
    start = ""
    visits = queue.Queue()

    def do_GET(self):
        if self.path.startswith("/back"):
            Site.visits.put(self.path)
        page = f'<a id="go" href="{Site.start}">Sign in</a>'.replace("&", "&amp;").encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)

    def log_message(self, *_):
        pass


def through_the_browser(own, other):
    """A person opens the application with one patient, and lets it in."""
    site = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Site)
    threading.Thread(target=site.serve_forever, daemon=True).start()
    # Another host than the node's: to the browser, another site.
    place = f"http://localhost:{site.server_port}"
    cairn("client", "add", "charts", "--name", "Charts", "--redirect", f"{place}/back",
          "--data", DATA)
    client = FHIRClient({"app_id": "charts", "api_base": f"{URL}/fhir", "launch_token": own,
                         "redirect_uri": f"{place}/back", "scope": "patient/*.read online_access"})
    client.prepare()
    Site.start = client.authorize_url
    program, port = driver()
    browser = Browser(port)
    try:
        browser.open(place)
        browser.run("document.getElementById('go').click()")
        # Nobody is logged in yet. Once somebody is, in another tab, the question comes back.
        browser.wait("document.getElementById('passkey')")
        browser.run(f"window.open({json.dumps(cairn('link'))})")
        browser.wait("document.querySelector('[data-do=allow]')")
        # Who clicks while the page comes to the front meant what was there before.
        button = browser.ask(
            "POST", "/element", {"using": "css selector", "value": "[data-do=allow]"})
        browser.devtools("Page.bringToFront", {})
        # Again and again, for a busy machine may take its time until the click.
        browser.run("window.passing = setInterval(() => dispatchEvent(new Event('focus')), 50)")
        browser.ask("POST", f"/element/{next(iter(button.values()))}/click")
        time.sleep(1)
        check(Site.visits.empty(), "a click in passing lets nobody in")
        browser.run("clearInterval(window.passing)")
        browser.run("document.querySelector('[data-do=allow]').click()")
        visit = Site.visits.get(timeout=SECONDS_MAX)
    finally:
        browser.quit()
        program.kill()
    client.handle_callback(place + visit)
    check(client.patient.id == own, "fhirclient is opened with the patient")
    check(ids(Patient, client) == {own}, f"it finds that patient, and not {other}")
    client.reauthorize()
    check(ids(Patient, client) == {own}, "its token can be refreshed")
    denied(client)
    other_client = SyncFHIRClient(
        f"{URL}/fhir", authorization=f"Bearer {client.server.auth.access_token}")
    check([one["id"] for one in other_client.resources("Patient").fetch()] == [own],
          "fhirpy reads with that token, too")


def denied(client):
    """An application that may only read writes nothing."""
    note = Basic()
    note.code = CodeableConcept({"text": "x"})
    try:
        note.create(client.server)
    except FHIRPermissionDeniedException:
        return check(True, "it writes nothing")
    return check(False, "it writes nothing")


def by_its_own_key(observation):
    """An application that acts by itself, first with fhirclient, then with fhirpy."""
    key = ec.generate_private_key(ec.SECP384R1())
    public = json.loads(jwt.algorithms.ECAlgorithm.to_jwk(key.public_key()))
    with open(f"{DATA}/../export.jwks", "w", encoding="utf-8") as file:
        json.dump({"keys": [dict(public, kid="one")]}, file)
    person = json.loads(cairn("person", "show", "me", "--json"))["id"]
    cairn("client", "add", "export", "--person", person, "--keys", file.name, "--data", DATA)

    def assertion():
        return jwt.encode(
            {"iss": "export", "sub": "export", "aud": f"{URL}/oauth/token",
             "jti": str(uuid.uuid4()), "exp": int(time.time()) + 240}, key, "ES384", {"kid": "one"})

    client = FHIRClient({"app_id": "export", "api_base": f"{URL}/fhir", "jwt_token": assertion(),
                         "scope": "system/Observation.read"})
    client.prepare()
    client.authorize()
    check(ids(Observation, client) == {observation}, "fhirclient reads by its own key")
    check(is_refused(lambda: ids(Patient, client)), "another type is refused")
    denied(client)

    form = {"grant_type": "client_credentials", "scope": "system/Patient.rs",
            "client_assertion": assertion(),
            "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"}
    with urllib.request.urlopen(
            f"{URL}/oauth/token", urllib.parse.urlencode(form).encode(), SECONDS_MAX) as answer:
        token = json.load(answer)["access_token"]
    client = SyncFHIRClient(f"{URL}/fhir", authorization=f"Bearer {token}")
    check(len(client.resources("Patient").fetch()) == 2, "fhirpy reads patients")
    check(is_refused(client.resources("Observation").fetch), "and is refused another type")


def is_refused(search: Callable[[], object]) -> bool:
    """Whether a search fails for its scopes. Each library has its own exception."""
    try:
        search()
    except Exception as error:
        return "scopes do not allow" in getattr(getattr(error, "response", None), "text", str(error))
    return False


def fhirclient_searches(token: str, patient: str, weights: list[str]) -> None:
    """fhirclient follows next links, and resolves references from what a page includes."""
    server = FHIRServer(None, f"{URL}/fhir")
    server.session.headers["Authorization"] = f"Bearer {token}"
    search = Observation.where({"subject": {"$type": "Patient", "family": "Brisanta"},
                                "_sort": "-date", "_count": "2"}).include("subject")
    pages = [[entry.resource.id for entry in page.entry] for page in search.perform_iter(server)]
    newest = weights[::-1]
    check(pages == [newest[first:first + 2] + [patient] for first in (0, 2, 4)],
          "fhirclient pages through a sorted chain, and each page includes the patient")
    search = Patient.where({"_id": patient}).include("subject", Observation, reverse=True)
    check({one.id for one in search.perform_resources_iter(server)} == {patient, *weights},
          "fhirclient includes in reverse")


def fhirpy_searches_and_patches(token: str, patient: str, weights: list[str]) -> None:
    """fhirpy does the same, and patches, which fhirclient has no call for."""
    client = SyncFHIRClient(f"{URL}/fhir", authorization=f"Bearer {token}")
    heavy = client.resources("Observation").search(patient__Patient__family="Brisanta",
                                                   value_quantity__gt=70)
    check([one.id for one in heavy.sort("date").limit(2).fetch_all()] == weights[1:],
          "fhirpy pages through a sorted chain")
    check(heavy.count() == 4, "fhirpy counts")
    page = heavy.sort("date").limit(1).include("Observation", "subject").fetch_raw()
    check([entry.resource.id for entry in page.entry] == [weights[1], patient], "fhirpy includes")
    owners = client.resources("Patient").has("Observation", "patient", date="2024-01-05")
    page = owners.revinclude("Observation", "subject").fetch_raw()
    check({entry.resource.id for entry in page.entry} == {patient, *weights},
          "fhirpy chains and includes in reverse")
    owners.get().patch(gender="female")
    check(client.resources("Patient").search(gender="female", family="Olmedo").get().id == patient,
          "fhirpy patches")
    client.resources("Observation").search(date="2024-01-01").patch(status="amended")
    check(client.resources("Observation").search(status="amended").get().id == weights[0],
          "fhirpy patches by a search")


def searching() -> None:
    """Both libraries search among one patient's five weights, which rise day by day."""
    patient = store("Patient", name=[{"family": "Olmedo Brisanta"}])
    weights = [store("Observation", status="final", code={"text": "weight"},
                     subject={"reference": f"Patient/{patient}"},
                     effectiveDateTime=f"2024-01-0{day + 1}", valueQuantity={"value": 70 + day})
               for day in range(5)]
    token = cairn("token")
    fhirclient_searches(token, patient, weights)
    fhirpy_searches_and_patches(token, patient, weights)


def main():
    own, other = store("Patient"), store("Patient")
    observation = store("Observation", status="final", code={"text": "x"},
                        subject={"reference": f"Patient/{own}"})
    by_its_own_key(observation)
    through_the_browser(own, other)
    searching()


if __name__ == "__main__":
    main()
