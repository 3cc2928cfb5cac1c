"""The rules of docs/reference/proof-format.md for a subject of `records`."""

from parsing import parse_writes
from policies import AUTHORS, OFFICERS
from refusals import demand


def apply(ledger, transaction, member, signers):
    writes = parse_writes(transaction)
    newest = max(write.commitment.scheme for write in writes)
    demand(newest <= transaction.intent.contract_version, "commitment")
    writers = AUTHORS | OFFICERS if ledger.versions.officers_write() else AUTHORS
    if ledger.versions.nodes_write():
        writers = writers | {"privacy-officer"}
    held = any(one.member == member and writers & set(one.roles) for one in signers)
    demand(held, "role")
    attached = transaction.attachment.writes
    created = {write.record for write in writes if write.previous == 0}
    versions = {}
    for write, attachment in zip(writes, attached):
        if attachment.satisfied_by:
            if attachment.satisfied_by not in created:
                versions[attachment.satisfied_by] = 1
        elif write.previous > 0:
            versions[write.record] = write.previous
    written = set()
    for write, attachment in zip(writes, attached):
        demand(write.record not in written, "record")
        demand(not (ledger.versions.nodes_write() and write.record.endswith(b"-node-")), "record")
        written.add(write.record)
        if attachment.satisfied_by:
            demand(write.conditional and write.previous == 0, "condition")
            demand(attachment.satisfied_by in versions, "record")
            continue
        demand(versions.get(write.record, 0) == write.previous, "version")
        demand(write.previous < 2**32 - 1, "version")
        versions[write.record] = write.previous + 1
    claims = {}
    for claim in transaction.attachment.claims:
        demand(claim.write < len(writes), "claim")
        held = claims.get(claim.id)
        demand(held is None or 0 < held <= ledger.clock, "claim")
        claims[claim.id] = claim.expires_ms
