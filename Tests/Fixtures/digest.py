#!/usr/bin/env python3
"""Prints the digests that a release fixture's expected.json holds.

usage: digest.py < RESOURCES

Reads a JSON object of FHIR resources and prints an object with the same keys. Each value is the
SHA-256 of json.dumps(resource, sort_keys=True), without the elements that a server assigns.
"""
import hashlib
import json
import sys

ASSIGNED = {"meta", "id", "reference", "fullUrl"}


def stripped(value):
    if isinstance(value, dict):
        return {key: stripped(item) for key, item in value.items() if key not in ASSIGNED}
    if isinstance(value, list):
        return [stripped(item) for item in value]
    return value


def digest(resource):
    return hashlib.sha256(json.dumps(stripped(resource), sort_keys=True).encode()).hexdigest()


json.dump({path: digest(item) for path, item in json.load(sys.stdin.buffer).items()}, sys.stdout)
