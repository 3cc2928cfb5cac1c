"""Who orders, and what is final: docs/reference/proof-format.md, "Ordering" and "Quorum"."""

import re
from types import SimpleNamespace

from refusals import demand

MAJORITY, TWO_THIRDS = 0, 1
ETCD = 2  # as a kind of ordering
ENDPOINTS_MAX, ENDPOINT_BYTES, CHANGES_MAX = 9, 267, 1_000
ENDPOINT = re.compile(r"https?://([a-z0-9._-]+|\[[0-9a-f:.]+\])(:(?P<port>[1-9][0-9]{0,4}))?")


def is_quorum(signed: int, of: int, quorum: int) -> bool:
    return 3 * signed > 2 * of if quorum == TWO_THIRDS else 2 * signed > of


class Consensus:
    """The endpoints of etcd, empty while the founder orders, and the quorum in force."""

    def __init__(self, channel: SimpleNamespace, quorum: int) -> None:
        self.endpoints: list[str] = []
        self.quorum, self.changes = quorum, 0
        if channel.endpoints:
            demand(channel.ordering == ETCD, "ordering")
            self.use_etcd(channel.endpoints)

    def use_etcd(self, endpoints: list[str]) -> None:
        demand(1 <= len(set(endpoints)) == len(endpoints) <= ENDPOINTS_MAX, "endpoints")
        for url in endpoints:
            found = ENDPOINT.fullmatch(url)
            fits = found is not None and int(found["port"] or 1) <= 65_535
            demand(fits and len(url) <= ENDPOINT_BYTES, "endpoint")
        demand(endpoints != self.endpoints, "endpoints")
        self.endpoints = endpoints

    def set_quorum(self, quorum: int) -> None:
        demand(quorum in (MAJORITY, TWO_THIRDS) and quorum != self.quorum, "quorum")
        demand(self.changes < CHANGES_MAX, "quorum")
        self.quorum, self.changes = quorum, self.changes + 1
