"""Who orders, and what is final: docs/reference/proof-format.md, "Ordering" and "Quorum"."""

import re
from types import SimpleNamespace

from policies import administrator, majority
from refusals import demand

MAJORITY, TWO_THIRDS = 0, 1
ETCD = 2  # as a kind of ordering
ENDPOINTS_MAX, ENDPOINT_BYTES, CHANGES_MAX = 9, 267, 1_000
SEATS_MIN, SEATS_MAX = 4, 7
ENDPOINT = re.compile(r"https?://([a-z0-9._-]+|\[[0-9a-f:.]+\])(:(?P<port>[1-9][0-9]{0,4}))?")


def is_quorum(signed: int, of: int, quorum: int) -> bool:
    return 3 * signed > 2 * of if quorum == TWO_THIRDS else 2 * signed > of


def check_endpoints(endpoints: list[str]) -> None:
    demand(1 <= len(set(endpoints)) == len(endpoints) <= ENDPOINTS_MAX, "endpoints")
    for url in endpoints:
        found = ENDPOINT.fullmatch(url)
        fits = found is not None and int(found["port"] or 1) <= 65_535
        demand(fits and len(url) <= ENDPOINT_BYTES, "endpoint")


class Consensus:
    """Who orders, the chosen quorum, and the validators with their quorum."""

    def __init__(self, channel: SimpleNamespace, quorum: int) -> None:
        self.endpoints: list[str] = []
        self.quorum, self.changes = quorum, 0
        self.orderer: bytes | None = None  # the member whose node replaced the founder's
        self.rules: list[tuple[list[bytes], int]] = []
        if channel.endpoints:
            demand(channel.ordering == ETCD, "ordering")
            self.use_etcd(channel.endpoints)

    def use_etcd(self, endpoints: list[str]) -> None:
        check_endpoints(endpoints)
        demand(endpoints != self.endpoints, "endpoints")
        self.endpoints = endpoints

    def set_quorum(self, quorum: int) -> None:
        demand(quorum in (MAJORITY, TWO_THIRDS) and quorum != self.quorum, "quorum")
        demand(self.changes < CHANGES_MAX, "quorum")
        self.quorum, self.changes = quorum, self.changes + 1

    def rule(self, roll: list[bytes]) -> tuple[list[bytes], int]:
        """The validators, and the quorum of them that makes a checkpoint final."""
        return self.rules[-1] if self.rules else (sorted(roll), self.quorum)

    def seat(self, roll: list[bytes], named: list[bytes] | None = None) -> None:
        """Records the validators anew."""
        roll = sorted(roll)
        before = named or (self.rules[-1][0] if self.rules else roll[:SEATS_MAX])
        kept = [member for member in before if member in roll]
        others = [member for member in roll if member not in kept]
        seated = sorted(kept + others[: max(0, SEATS_MIN - len(kept))])
        rule = (seated, TWO_THIRDS if len(roll) >= SEATS_MIN else self.quorum)
        if self.rules[-1:] != [rule]:
            self.rules.append(rule)

    def check_named(self, named: list[bytes], roll: list[bytes]) -> None:
        demand(SEATS_MIN <= len(named) <= SEATS_MAX and named == sorted(set(named)), "validators")
        demand(set(named) <= set(roll) and named != self.rule(roll)[0], "validators")
        demand(len(self.rules) < CHANGES_MAX, "validators")

    def replacement_policy(self, command: SimpleNamespace, roll: list[bytes]) -> tuple:
        """Whose stamps a valid replace_orderer needs."""
        sizes = len(command.node) == 16 and len(command.block) == 32 and command.height < 2**64 - 1
        demand(sizes and re.fullmatch(r"https://[!-~]{0,504}", command.url) is not None, "orderer")
        demand(not self.endpoints, "orderer")
        if command.endpoints:
            check_endpoints(command.endpoints)
        validators, quorum = self.rule(roll)
        count = len(validators)
        spare = max(gone for gone in range(count) if is_quorum(count - gone, count, quorum))
        blocking = ("out_of", spare + 1, [administrator(member) for member in validators])
        return ("and", [majority(roll), blocking])
