#!/usr/bin/env python3
"""Read Swift Testing's report and say how many tests passed and failed.

Says nothing about numbers where there is no report: a run that was cut short has none.

usage: Scripts/summarise-tests.py [--failed] REPORT.xml
  --failed  only print a filter for `swift test` that takes the tests that failed, where they are few
"""

import re
import sys
import xml.etree.ElementTree as ElementTree


# More than these are no matter of a busy machine.
FEW = 5
# How many of the slowest tests are named.
SLOWEST: int = 20


def filter_of_failed(path):
    cases = [case for case in ElementTree.parse(path).getroot().iter("testcase")
             if case.find("failure") is not None]
    names = {f"{case.get('classname')}/{case.get('name').split('(')[0]}" for case in cases}
    if len(names) > FEW:
        return 1
    print("|".join(re.escape(name) + r"\(" for name in sorted(names)))
    return 0


def main(path):
    try:
        cases = list(ElementTree.parse(path).getroot().iter("testcase"))
    except (OSError, ElementTree.ParseError):
        print("error: the tests wrote no report; they stopped before their end", file=sys.stderr)
        return 1
    failed = [case for case in cases if case.find("failure") is not None]
    skipped = [case for case in cases if case.find("skipped") is not None]
    for case in failed:
        print(f"failed: {case.get('classname')} {case.get('name')}")
    slowest = sorted(cases, key=lambda case: -float(case.get("time") or 0))[:SLOWEST]
    for case in slowest:
        if float(case.get("time") or 0) >= 1:
            print(f"slow: {float(case.get('time')):.1f} s  {case.get('classname')} {case.get('name')}")
    passed = len(cases) - len(failed) - len(skipped)
    print(f"{passed} passed, {len(failed)} failed, {len(skipped)} skipped")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    if sys.argv[1] == "--failed":
        sys.exit(filter_of_failed(sys.argv[2]))
    sys.exit(main(sys.argv[1]))
