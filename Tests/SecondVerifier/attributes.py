"""Who vouches for attributes of people: docs/reference/proof-format.md, "Attributes"."""

from messages import new
from policies import administrator, admits, is_name
from refusals import demand

ATTRIBUTES_MAX, AUTHORITIES_MAX, NAMES_MAX = 16, 16, 64


def authorities(ledger, name, person):
    """The members that vouch for a name, about this person."""
    return ledger.authorities.get(name, [person.member])


def held(ledger, person):
    """The attributes that count."""
    said = [(text, person.member) for text in person.attributes]
    said += [(one.attribute, one.member) for one in person.vouched]
    return [
        text for text, member in said
        if member in authorities(ledger, text.split("=")[0], person)
    ]  # fmt: skip


def appoint(ledger, command):
    members = command.members
    demand(is_name(command.attribute), "attribute")
    demand(len(members) <= AUTHORITIES_MAX and members == sorted(set(members)), "members")
    demand(all(map(ledger.takes_part, members)), "member")
    demand(ledger.authorities.get(command.attribute, []) != members, "as before")
    ledger.authorities.pop(command.attribute, None)
    if members:
        ledger.authorities[command.attribute] = members
    demand(len(ledger.authorities) <= NAMES_MAX, "names")


def grant(ledger, change, person, signers):
    text = _text(change)
    demand(text not in held(ledger, person), "attribute")

    def signed(member):
        leaf = administrator(member)
        return any(admits(leaf, signer, None, signer.until) for signer in signers)

    may = authorities(ledger, change.name, person)
    member = next(member for member in may if signed(member))
    _remove(text, person)
    if member == person.member:
        _grant_own(text, person)
        return
    few = sum(one.member == member for one in person.vouched) < ATTRIBUTES_MAX
    demand(few, "attributes")
    person.vouched.append(new("Vouched", attribute=text, member=member))
    person.vouched.sort(key=lambda one: one.attribute)


def revoke(change, person):
    text = _text(change)
    vouched = [one.attribute for one in person.vouched]
    demand(text in person.attributes + vouched, "attribute")
    _remove(text, person)


def change_own(command, change, person):
    """Before version 4: the word of the person's own member."""
    text = _text(change)
    if command.grant_attribute is not None:
        _grant_own(text, person)
    else:
        demand(text in person.attributes, "attribute")
        person.attributes = [one for one in person.attributes if one != text]


def _text(change):
    demand(is_name(change.name) and is_name(change.value), "attribute")
    return f"{change.name}={change.value}"


def _grant_own(text, person):
    few = len(person.attributes) < ATTRIBUTES_MAX
    demand(few and text not in person.attributes, "attribute")
    person.attributes = sorted(person.attributes + [text])


def _remove(text, person):
    person.attributes = [one for one in person.attributes if one != text]
    person.vouched = [one for one in person.vouched if one.attribute != text]
