#!/usr/bin/env python3
"""Reports the share of the sample patients' prescriptions that interrupt a prescriber.

A current prescription counts if it is on hold. A past one is checked as if it were written today,
without the alerts that it would duplicate itself or its renewal.
"""
import argparse
import json
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from servers import Cairn, cairn, run

SHARE_MAX = 0.05


def resources(node: Cairn, path: str, kind: str) -> list[Any]:
    status, body = node.request(path)
    if status != 200:
        sys.exit(f"{path}: HTTP {status}")
    found = [entry["resource"] for entry in json.loads(body).get("entry", [])]
    return [one for one in found if one["resourceType"] == kind]


def interruptions(node: Cairn, patient: str) -> Iterator[str | None]:
    """For each prescription, why it interrupts."""
    kind = "MedicationRequest"
    summary = resources(node, f"/fhir/Patient/{patient}/$summary", kind)
    current = {order["id"]: order["status"] for order in summary}
    for order in resources(node, f"/fhir/{kind}?patient={patient}&_count=1000", kind):
        name = order["medicationCodeableConcept"]["text"]
        if order["id"] in current:
            yield f"{name} is on hold" if current[order["id"]] != order["status"] else None
            continue
        dose = order.get("dosageInstruction", [{}])[0].get("text")
        question = json.dumps(dict(patient=patient, medicine=name, dose=dose)).encode()
        alerts = json.loads(node.request("/api/v1/prescriptions/check", question)[1])["alerts"]
        yield next((alert["text"] for alert in alerts
                    if alert["severity"] == "severe" and alert["kind"] != "deceased"
                    and name not in alert["text"]), None)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cairn", help="the program")
    parser.add_argument("--patients", type=int, default=100)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, cairn(options.cairn, Path(folder, "n")) as node:
        run(options.cairn, "sample", "--patients", options.patients, "--out", f"{folder}/sample")
        for member in ("clinic", "hospital"):
            run(options.cairn, "load", f"{folder}/sample/{member}", "--server", node.address,
                "--wallet", node.data / "wallets/administrator.wallet")
        patients = resources(node, "/fhir/Patient?_count=1000", "Patient")
        causes = Counter(cause for one in patients for cause in interruptions(node, one["id"]))
    total = causes.total()
    del causes[None]
    for cause, count in causes.most_common():
        print(f"{count:4} {cause}")
    print(f"{causes.total()} of {total} prescriptions interrupt ({causes.total() / total:.1%})")
    sys.exit(causes.total() / total >= SHARE_MAX)


if __name__ == "__main__":
    main()
