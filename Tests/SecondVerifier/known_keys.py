"""Keys that a node, or its member, was given in place of others: docs/reference/proof-format.md, "Replaced keys"."""

import keys
from messages import Malformed, embedded, new
from parsing import key_of
from refusals import Refused, demand

IN_FORCE_MAX, FORMER_MAX = 8, 256


def stamp_keys(node):
    """The keys with which a node may hand in."""
    former = [one.key.stamp for one in node.former if one.key.stamp and not one.ended]
    return [embedded(node.description, "stamp_key")] + former


def apply(ledger, command, member):
    """Carries out a command about keys; Refused where there is none."""
    change = command.replace_key or command.end_key
    demand(change is not None, "no command")
    node = ledger.nodes.get(change.node)
    demand(node is not None and not node.retired, "node")
    demand(node.description.member == member, "member")
    key = embedded(change, "key")
    states = (ledger.members[member],) if key.checkpoint or key.authority else (node,)
    if command.end_key is not None:
        _end(ledger, states[0], key)
    else:
        _replace(ledger, states[0], key, change.node)


def _replace(ledger, state, key, node):
    named = state.description
    if key.stamp is not None:
        demand(key.stamp.scheme != keys.WEBAUTHN, "scheme")
        ledger.add_key(key.stamp, node=node)
        field, value = "stamp", "stamp_key"
    elif key.transport is not None:
        demand(key.transport.scheme != keys.WEBAUTHN, "scheme")
        _demand_valid(key.transport)
        field, value = "transport", "transport_key"
    elif key.sealing:
        demand(len(key.sealing) == 1216 and key.sealing != named.sealing_key, "sealing key")
        named.sealing_key = key.sealing
        return
    elif key.checkpoint:
        _demand_valid(new("PublicKey", scheme=keys.ED25519, bytes=key.checkpoint))
        field, value = "checkpoint", "checkpoint_key"
    else:
        demand(1 <= len(key.authority) <= 16_384, "authority")
        field, value = "authority", "authority"
    before = new("KnownKey", **{field: getattr(named, value)})
    demand(before != key, "the same key")
    in_force = [one for one in state.former if not one.ended]
    demand(len(in_force) < IN_FORCE_MAX and len(state.former) < FORMER_MAX, "too many")
    state.former.append(new("FormerKey", key=before, ended=int(field == "checkpoint")))
    setattr(named, value, getattr(key, field))


def _end(ledger, state, key):
    found = [one for one in state.former if one.key == key and not one.ended]
    demand(found, "key")
    if key.stamp is None:
        state.former.remove(found[0])
        return
    found[0].ended = 1
    ledger.keys[key_of(key.stamp).id][0].revoked = 1


def _demand_valid(public_key):
    try:
        key_of(public_key)
    except Malformed:
        raise Refused("key") from None
