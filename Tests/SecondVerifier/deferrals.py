"""The rules of docs/reference/proof-format.md: "Deferred writes"."""

import keys
from parsing import read_command
from refusals import demand


def window_time(ledger, transaction):
    """The time that the intent's window must contain. Refuses an invalid deferral."""
    deferral = transaction.deferral
    if deferral is None:
        return ledger.clock
    demand(ledger.versions.nodes_write() and transaction.intent.contract == "records", "deferral")
    demand(deferral.claimed_ms <= ledger.clock, "deferral")
    demand(not all(write.satisfied_by for write in transaction.attachment.writes), "deferral")
    purposes = {stamp.purpose for stamp in transaction.stamps}
    demand(not purposes & {keys.HAND_OVER, keys.ACCEPT}, "deferral")
    return deferral.claimed_ms


def may_be_late(ledger, intent):
    """Whether an intent outlasts its window: a revocation, or the orderer's replacement."""
    if intent.contract == "members":
        return read_command(intent).replace_orderer is not None
    if intent.contract != "people" or not ledger.versions.nodes_write():
        return False
    command = read_command(intent)
    others = command.revoke_role or command.revoke_attribute or command.leave
    return bool(command.revoke_key or others and intent.contract_version >= 5)


def releaser(ledger, transaction):
    """The person who released a deferred write, or None."""
    if transaction.deferral is None:
        return None
    author = transaction.intent.author
    for stamp in transaction.stamps:
        person = ledger.keys[stamp.key][0].person
        if stamp.purpose == keys.APPROVE and person and person != author:
            state = ledger.people[person]
            if state.member == ledger.people[author].member and "privacy-officer" in state.roles:
                return person
    return None
