#!/usr/bin/env python3
"""Read Swift Testing's report and say how many tests passed and failed.

Says nothing about numbers where there is no report: a run that was cut short has none.

usage: Scripts/summarise-tests.py REPORT.xml | --failed REPORT.xml EVENTS.jsonl
  --failed  only print a filter for `swift test` that takes the tests that failed, where they are few.
            A suite that failed in its set-up is taken whole, and named on standard error
"""

import json
import re
import sys
import xml.etree.ElementTree as ElementTree


# More than these are no matter of a busy machine.
FEW = 5
# How many of the slowest tests are named.
SLOWEST: int = 20


def failed_outside_tests(events: str) -> set[str]:
    """The suites with an issue of their own, which the report omits; "" stands for no suite."""
    suites: set[str] = set()
    with open(events, encoding="utf-8") as lines:
        for line in lines:
            event = json.loads(line)["payload"]
            suite = event.get("testID", "")
            if event.get("kind") == "issueRecorded" and "(" not in suite:
                suites.add(suite)
                cause = " ".join(message["text"] for message in event["messages"])
                print(f"failed: {suite} {cause[:600]}", file=sys.stderr)
    return suites


def filter_of_failed(path: str, events: str) -> int:
    cases = [case for case in ElementTree.parse(path).getroot().iter("testcase")
             if case.find("failure") is not None]
    names = {f"{case.get('classname')}/{case.get('name').split('(')[0]}" for case in cases}
    suites = failed_outside_tests(events)
    if len(names | suites) > FEW or "" in suites:
        return 1
    prefixes = [name + "(" for name in names] + [suite + "/" for suite in suites]
    print("|".join(re.escape(prefix) for prefix in sorted(prefixes)))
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
        sys.exit(filter_of_failed(*sys.argv[2:]))
    sys.exit(main(sys.argv[1]))
