#!/usr/bin/env python3
"""Reports the share of guideline prescriptions that interrupt a prescriber.

Each regimen of prescriptions.txt gets a patient, and its medicines are written through the FHIR API
one after the other. One interrupts if the answer warns of a severe alert. The run fails if too many
do, if a medicine is not recognised, or if a hazard does not interrupt.
"""
import argparse
import datetime
import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from servers import Cairn, cairn

SHARE_MAX = 0.05
COUNT_MIN = 150
REGIMENS = Path(__file__).with_name("prescriptions.txt")


def write(node: Cairn, resource: dict[str, Any]) -> list[str]:
    """Stores a resource, and returns the warnings about it."""
    request = {"method": "PUT", "url": f"{resource['resourceType']}/{resource['id']}"}
    bundle = {"resourceType": "Bundle", "type": "transaction",
              "entry": [{"resource": resource, "request": request}]}
    response = json.loads(node.post(json.dumps(bundle).encode()))["entry"][0]["response"]
    return [issue["diagnostics"] for issue in response.get("outcome", {}).get("issue", [])]


def prescribe(node: Cairn, key: str, regimen: str) -> Iterator[tuple[str, list[str]]]:
    """Each order of a regimen, with its warnings."""
    _, years, kg, problem, orders = regimen.split(" | ")
    today = datetime.date.today()
    born = today - datetime.timedelta(days=int(years) * 366)
    subject = {"reference": f"Patient/{key}"}
    write(node, dict(resourceType="Patient", id=key, birthDate=str(born)))
    write(node, dict(resourceType="Condition", id=key, subject=subject, code={"text": problem}))
    write(node, dict(resourceType="Observation", id=key, subject=subject, status="final",
                     code={"coding": [{"system": "http://loinc.org", "code": "29463-7"}]},
                     effectiveDateTime=str(today), valueQuantity={"value": int(kg), "unit": "kg"}))
    for place, order in enumerate(orders.split("; ")):
        medicine, directions = order.removeprefix("!").split(": ")
        yield order, write(node, dict(
            resourceType="MedicationRequest", id=f"{key}-{place}", subject=subject, status="active",
            intent="order", authoredOn=str(today), medicationCodeableConcept={"text": medicine},
            dosageInstruction=[{"text": directions}]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cairn", help="the program")
    options = parser.parse_args()
    regimens = [line for line in REGIMENS.read_text("utf-8").splitlines() if not line.startswith("#")]
    total = interrupting = faults = 0
    with tempfile.TemporaryDirectory() as folder, cairn(options.cairn, Path(folder, "n")) as node:
        for number, regimen in enumerate(regimens):
            for order, warnings in prescribe(node, f"p{number}", regimen):
                severe = [text for text in warnings if text.startswith("Severe safety alert")]
                if order.startswith("!"):
                    if not severe:
                        faults += 1
                        print(f"missed: {order[1:]}")
                    continue
                total += 1
                interrupting += bool(severe)
                faults += len(warnings) > len(severe)
                for text in warnings:
                    print(f"{order}: {text}")
    print(f"{interrupting} of {total} prescriptions interrupt ({interrupting / total:.1%})")
    sys.exit(faults > 0 or total < COUNT_MIN or interrupting / total >= SHARE_MAX)


if __name__ == "__main__":
    main()
