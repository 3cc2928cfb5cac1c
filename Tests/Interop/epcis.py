"""An EPCIS 2.0 client that knows only the REST binding and GS1's JSON schema.

usage: epcis.py BASE_URL TOKEN SCHEMA DOCUMENT...

Captures each document twice, then checks that every event comes back once and unchanged, by paging,
by its eventID and by its EPCs, in responses that validate. Prints the number of events.
"""

import json
import re
import sys
import urllib.parse
import urllib.request
from typing import Any

import jsonschema_rs

BASE, TOKEN, SCHEMA, *DOCUMENTS = sys.argv[1:]
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
with open(SCHEMA, "rb") as schema_file:
    VALIDATOR = jsonschema_rs.Draft7Validator(json.load(schema_file), validate_formats=True)


def exact(text: bytes) -> Any:
    """Parses JSON so that numbers are equal only digit for digit."""
    return json.loads(text, parse_float=lambda n: ("number", n), parse_int=lambda n: ("number", n))


def send(target: str, body: bytes | None = None) -> tuple[Any, bytes]:
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/ld+json"}
    request = urllib.request.Request(urllib.parse.urljoin(BASE, target), body, headers)
    with OPENER.open(request) as response:
        assert response.status == (202 if body else 200), (target, response.status)
        assert response.headers["GS1-EPCIS-Version"].startswith("2.0"), target
        return response.headers, response.read()


def prefixes(context: list[Any]) -> dict[str, Any]:
    return {key: value for item in context if isinstance(item, dict) for key, value in item.items()}


def query(target: str | None) -> list[tuple[dict[str, Any], dict[str, Any]]]:
    """The events of all pages, each with the prefixes that apply to it."""
    found = []
    while target:
        headers, body = send(target)
        VALIDATOR.validate(json.loads(body))
        page = exact(body)
        for event in page["epcisBody"]["queryResults"]["resultsBody"]["eventList"]:
            assert event.pop("recordTime")
            found.append((event, prefixes(page["@context"] + event.pop("@context", []))))
        link = re.fullmatch(r'<(.*)>; rel="next"', headers.get("Link", ""))
        target = link and link[1]
    return found


def main() -> None:
    sent: list[tuple[dict[str, Any], dict[str, Any]]] = []
    for path in DOCUMENTS * 2:
        with open(path, "rb") as file:
            body = file.read()
        job = json.loads(send(send("capture", body)[0]["Location"])[1])
        assert job["success"] and not job["running"], (path, job)
        document = exact(body)
        for event in document["epcisBody"]["eventList"]:
            event.pop("recordTime", None)
            if all(event != earlier for earlier, _ in sent):
                sent.append((event, prefixes(document["@context"])))

    stored = query("events?perPage=7")
    assert len(stored) == len(sent), (len(stored), len(sent))
    for (event, meanings), (original, original_meanings) in zip(stored, sent):
        assert event == original, (event, original)
        assert original_meanings.items() <= meanings.items(), (meanings, original_meanings)

    paths: dict[str, list[dict[str, Any]]] = {}
    for event, _ in sent:
        epcs = event.get("epcList", []) + event.get("childEPCs", []) + event.get("inputEPCList", [])
        for epc in epcs[:1]:
            paths.setdefault(f"epcs/{urllib.parse.quote(epc, safe='')}/events", []).append(event)
        if "eventID" in event:
            path = f"events/{urllib.parse.quote(event['eventID'], safe='')}"
            paths.setdefault(path, []).append(event)
    for path, expected in paths.items():
        found = [event for event, _ in query(path)]
        assert all(event in found for event in expected), path
    print(len(sent))


if __name__ == "__main__":
    main()
