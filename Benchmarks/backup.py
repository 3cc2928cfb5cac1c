#!/usr/bin/env python3
"""Compares the create rate with a continuous backup to the rate without, in alternating runs.

usage: backup.py CAIRN [ROUNDS]
"""

import json
import os
import statistics
import sys
import tempfile
from pathlib import Path

from servers import cairn

SECONDS = 8
OBSERVATION = {
    "resourceType": "Observation", "status": "final", "subject": {"reference": "Patient/a"},
    "code": {"coding": [{"system": "http://loinc.org", "code": "8867-4"}]},
    "valueQuantity": {"value": 72, "unit": "/min"},
}


def rate(program: str, mode: str) -> float:
    with tempfile.TemporaryDirectory() as folder:
        target = ["--backup-to", f"{folder}/backup"]
        options = {"none": [], "--backup-to": target, "--backup-wait": [*target, mode]}[mode]
        with cairn(program, Path(folder, "data"), *options) as node:
            return node.rate([("/fhir/Observation", json.dumps(OBSERVATION))], SECONDS)[0]


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    rates: dict[str, list[float]] = {"none": [], "--backup-to": [], "--backup-wait": []}
    for _ in range(int(sys.argv[2]) if sys.argv[2:] else 3):
        for mode, found in rates.items():
            found.append(rate(os.path.realpath(sys.argv[1]), mode))
    for mode, found in rates.items():
        ratios = [ours / plain for ours, plain in zip(found, rates["none"])]
        print(f"{mode:14} {statistics.median(found):6,.0f}/s  {statistics.median(ratios):.2f}",
              f"({min(ratios):.2f} to {max(ratios):.2f})")


if __name__ == "__main__":
    main()
