"""Finds what each role can read: the GET routes that the node describes, and the links on its pages."""
import html
import json
import re
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from datetime import date
from urllib.parse import parse_qsl, urljoin, urlsplit

from hospital import LONG, RECORD_NUMBER, USUAL
from meter import Meter, Refused, User

# Streams, jobs and copies of the whole node, and the routes by which people log in.
LEFT_OUT = re.compile(r"/events$|/snapshot$|\$export|^/(oauth|console|assets)/|openapi|^/metrics")
# What lists a whole chart or audit log.
COSTLY = re.compile(r"/(download|timeline|\$everything)$|/erasures/scope|/access[-/]report")
# Routes that take a patient's id without saying so.
PATIENT_ROUTES = re.compile(r"(.*/[pP]atients?|/api/v1/portal|/billing|/identity|/second-opinions)/\{id\}")
# These show each role something else.
HOME_PAGES = {"/", "/home", "/inbox", "/patients/{id}"}
CHARTS = {USUAL: "", LONG: " (long chart)"}
# What no page links to. `{id}` stands for a patient.
SEARCHES = [
    "/patients?q=Longstay", "/patients?q=Berg", "/patients?q=1.1.1940", "/patients?q=past-1",
    f"/fhir/Patient?identifier={RECORD_NUMBER}|past-1", "/fhir/Patient?name=Longstay", "/fhir/Patient?_count=10",
    "/fhir/Observation?patient={id}&_sort=-date&_count=10",
    "/fhir/Observation?patient={id}&code=2823-3&_sort=-date&_count=1",
    "/fhir/Observation?patient={id}&_sort=-date&_count=10&_total=none",
    "/fhir/Observation?patient={id}&code=2823-3&_sort=-date&_count=1&_total=none",
    "/fhir/Observation/$lastn?patient={id}&category=vital-signs",
    "/fhir/MedicationRequest?patient={id}&status=active", "/fhir/Condition?patient={id}",
    "/fhir/Patient/{id}", "/fhir/Patient/{id}/Encounter?_count=1", "/fhir/Observation/_history?_count=10",
    "/fhir/Patient/{id}/_history", "/fhir/Patient/{id}/$everything?_count=10",
    "/fhir/DocumentReference/$docref?patient={id}", "/fhir/AuditEvent?patient={id}&_count=10",
    "/fhir/Encounter?status=in-progress&_include=Encounter:subject", "/fhir/ServiceRequest?status=active",
    f"/fhir/Appointment?date={date.today()}", "/fhir/Observation?_sort=-_lastUpdated&_count=10",
    "/patients/{id}/timeline?part=newest",
    f"/patients/{{id}}/records/Observation/{USUAL}-sign-0", f"/api/v1/proofs/Observation/{USUAL}-sign-0",
    "/api/v1/erasures/scope?subject={id}", "/api/v1/consents?subject={id}", "/directory/Practitioner"]
COMMANDS = [
    ("doctor", "get Patient/{id}"), ("doctor", "search Condition?patient={id}"), ("doctor", "inbox"),
    ("doctor", "prescription check --patient {id} --medicine ibuprofen"), ("doctor", "share list"),
    ("officer", "access-log {id}"), ("officer", "consent list {id}"), ("officer", "erasure list"),
    ("clerk", "patient queue"), ("administrator", "person list"), ("administrator", "intake list")]


class Reading:
    """Measures each page as it finds it, and remembers it for later turns."""

    def __init__(self, meter: Meter, users: dict[str, User], by_every_role: bool, is_short: bool) -> None:
        """Unless `by_every_role`, a page other than a home page is read by the first role that may.
        If `is_short`, the routes about a patient are read only for the long chart, and `COSTLY` ones not."""
        self.is_short = is_short
        self.charts = {LONG: CHARTS[LONG]} if is_short else CHARTS
        self.meter, self.users, self.by_every_role = meter, users, by_every_role
        described = json.loads(users["doctor"].get("/api/v1/openapi.json"))["paths"]
        routes = [route for route, methods in described.items() if "get" in methods and not LEFT_OUT.search(route)]
        self.routes = sorted(routes, key=lambda route: route.count("{"))
        patterns = (re.sub(r"\\{\w+\\}", "[^/]+", re.escape(route)) for route in self.routes)
        self.pattern = re.compile("|".join(f"({pattern})" for pattern in patterns))
        self.found: dict[str, tuple[User, str]] = {}

    def route(self, path: str) -> str | None:
        match = self.pattern.fullmatch(urlsplit(path).path)
        return self.routes[match.lastindex - 1] if match and match.lastindex else None

    def unreached(self) -> list[str]:
        return sorted(set(self.routes) - {self.route(path) for _, path in self.found.values()})

    def starts(self) -> dict[str, str]:
        """The paths that need no link, by their names."""
        paths = {}
        for template in [route.replace("{channel}", "main") for route in self.routes] + SEARCHES:
            if "{" not in template:
                paths[template] = template
            elif template.count("{") == 1 and (template in SEARCHES or PATIENT_ROUTES.match(template)):
                paths |= {template + chart: template.replace("{id}", key) for key, chart in self.charts.items()}
        return paths

    def name(self, link: str) -> str | None:
        """The same for all links to one route with the same parameters."""
        if (route := self.route(link)) is None:
            return None
        names = "&".join(name for name, _ in parse_qsl(urlsplit(link).query, keep_blank_values=True))
        return route + (f"?{names}" if names else "") + (CHARTS[LONG] if f"/{LONG}" in link else "")

    def explore(self) -> None:
        read: set[str] = set()
        for role, user in self.users.items():
            waiting = deque(self.starts().items())
            seen = {name for name, _ in waiting}
            while waiting:
                name, path = waiting.popleft()
                is_home = self.route(path) in HOME_PAGES and "?" not in path
                if name in read and not self.by_every_role and not is_home:
                    continue
                if self.is_short and COSTLY.search(path):
                    continue
                try:
                    with self.meter.measure(f"{role}: GET {name}", writes=False):
                        answer = user.get(path)
                except Refused:
                    continue
                read.add(name)
                self.found[f"{role}: GET {name}"] = user, path
                for link in re.findall(r'<a [^>]*href="([/?][^"#]*)', answer.decode(errors="replace")):
                    target = urljoin(path, html.unescape(link))
                    if (linked := self.name(target)) and linked not in seen:
                        seen.add(linked)
                        waiting.append((linked, target))

    def repeat(self, names: Iterable[str]) -> None:
        for name in names:
            user, path = self.found[name]
            with suppress(Refused), self.meter.measure(name, writes=False):
                user.get(path)

    def run_commands(self) -> None:
        for role, command in COMMANDS:
            for key, chart in CHARTS.items() if "{id}" in command else [("", "")]:
                with self.meter.measure(f"{role}: cairn {command}{chart}", writes=False):
                    self.users[role].command(*command.format(id=key).split())
