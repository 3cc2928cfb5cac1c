"""Commands about people: docs/reference/proof-format.md, "Membership and subject"."""

from types import SimpleNamespace

import attributes
import keys
import policies
from messages import embedded
from parsing import first_version, person_change, read_command
from policies import administrator, is_name
from refusals import demand

KEYS_MAX, TRUSTEES_MAX = 16, 16
DELAY_MS = 31_622_400_000
USUAL_DELAY_MS = 259_200_000
RESTORATION_MS = 172_800_000
CLINICAL = ["administrator", "practitioner", "nurse"]
STAFF = CLINICAL + [
    "registration-clerk", "laboratory-technician", "radiographer", "pharmacist", "insurer-officer",
    "researcher", "auditor", "privacy-officer",
]  # fmt: skip


def any_of(roles):
    return ("or", [("role", role, None) for role in roles])


def are_patients(roles):
    return bool(roles) and set(roles) <= {"patient", "guardian"}


def enrolment(roles):
    """Who enrols somebody with these roles, from version 5."""
    pair = [any_of(CLINICAL[1:]), any_of(CLINICAL[1:] + ["registration-clerk"])]
    return ("or", [administrator(), ("out_of", 2, pair)]) if are_patients(roles) else administrator()


def is_staff(person):
    return bool(person.keys and person.roles) and not are_patients(person.roles)


def is_restoration(person, intent):
    planned = recovery(person, intent.not_before_ms)
    return intent.contract_version > 4 and bool(person.roles) and planned is None


def administers(person):
    return int("administrator" in person.roles and bool(person.keys))


def declared(ledger, intent, command):
    """The policy of a command, and the member that it concerns."""
    version, first = intent.contract_version, first_version(command)
    demand(first < 3 or version >= first, "version")
    if command.authorities is not None:
        return policies.majority(ledger.roll()), ledger.people[intent.author].member
    if command.enrol is not None:
        member = embedded(command.enrol, "person").member
        demand(len(member) == 16, "member")
        return enrolment(embedded(command.enrol, "person").roles if version > 4 else []), member
    change = person_change(command)
    node = node_with_keys(ledger, command, version)
    if node is not None:
        return administrator(), node.description.member
    demand(change is not None and change.person in ledger.people, "person")
    person = ledger.people[change.person]
    if command.plan is not None:
        return ("person", change.person), person.member
    if command.recover is not None and is_restoration(person, intent):
        sponsor = any_of(CLINICAL) if are_patients(person.roles) else administrator()
        return ("out_of", 2, [sponsor, any_of(STAFF)]), person.member
    if command.recover is not None:
        plan = recovery(person, intent.not_before_ms)
        demand(plan is not None, "recovery")
        trustees = [("person", trustee) for trustee in plan.trustees]
        trustees += [administrator(member) for member in plan.members]
        return ("out_of", plan.threshold, trustees), person.member
    if command.revoke_key is not None and version > 2:
        return ("or", [administrator(), ("person", change.person)]), person.member
    if version > 3 and (command.grant_attribute or command.revoke_attribute) is not None:
        may = attributes.authorities(ledger, change.name, person)
        return ("or", [administrator(member) for member in may]), person.member
    return administrator(), person.member


def recovery(person, at_ms):
    """Whom a person trusts, for an intent that begins then; None where that is nobody."""
    begun = person.next_recovery is not None and person.next_recovery_ms <= at_ms
    plan = person.next_recovery if begun else person.recovery
    return None if plan is None or plan.threshold == 0 else plan


def is_outdated(ledger, intent, at_ms):
    """Whether a proposal stands on a plan whose place another has taken."""
    if intent.contract != "people":
        return False
    command = read_command(intent)
    if command.recover is None:
        return False
    person = ledger.people[person_change(command).person]
    begun = person.next_recovery_ms
    return person.next_recovery is not None and intent.not_before_ms < begun <= at_ms


def last_until(signers):
    """Of the stamps that were collected; 0 where they came with the command."""
    return max((signer.until for signer in signers), default=0)


def after(delay_ms, intent, signers):
    """The end of a delay that begins with the last stamp."""
    last = last_until(signers) or intent.not_after_ms
    demand(last + delay_ms < 2**64, "delay")
    return last + delay_ms


def good_from(person, intent, signers):
    """When a key is good that others give."""
    plan = recovery(person, intent.not_before_ms)
    return after(plan.delay_ms if plan else USUAL_DELAY_MS, intent, signers)


def node_with_keys(ledger, command, version):
    """The node in service whose keys a command changes, or None."""
    change = command.add_key or command.revoke_key
    node = ledger.nodes.get(change.person) if change and version > 1 else None
    return None if node is None or node.retired else node


def apply(ledger, intent, command, signers):
    """Carries a command out, or refuses it."""
    policy, member = declared(ledger, intent, command)
    ballot = SimpleNamespace(approved=signers, refused=[], member=member, since=0)
    demand(policies.standing(policy, ballot) == policies.MET, "policy")
    if command.authorities is not None:
        attributes.appoint(ledger, command.authorities)
    elif command.enrol is not None:
        ledger.enrol(embedded(command.enrol, "person"))
        _note(ledger, ledger.enrolled_ms, command.enrol.person.id, intent, signers)
        if is_staff(ledger.people[command.enrol.person.id]):
            _note(ledger, ledger.staff_ms, command.enrol.person.id, intent, signers)
    elif node_with_keys(ledger, command, intent.contract_version) is not None:
        _change_node(ledger, command)
    else:
        change = person_change(command)
        person = ledger.people[change.person]
        before, was_staff = administers(person), is_staff(person)
        if command.recover is not None and is_restoration(person, intent):
            demand(intent.not_after_ms - intent.not_before_ms <= RESTORATION_MS, "window")
            by_ms = intent.not_before_ms - USUAL_DELAY_MS
            by_ms = max(by_ms, ledger.enrolled_ms.get(change.person, 0))
            ballot.approved = [s for s in signers if ledger.staff_ms.get(s.person, 0) <= by_ms]
            demand(policies.standing(policy, ballot) == policies.MET, "seniority")
            for key in person.keys:
                _revoke_key(ledger, person, key)
            person.recovery = None
            _plan_ahead(person)
            held = {text for signer in signers for text in signer.attributes}
            person.vouched = [one for one in person.vouched if one.attribute in held]
            _add_key(ledger, person, change, intent.not_before_ms)
        elif command.recover is not None:
            _add_key(ledger, person, change, good_from(person, intent, signers))
        elif command.add_key is not None:
            planned = recovery(person, intent.not_before_ms)
            first = not (person.keys or person.had_keys or planned)
            own = any(signer.person == change.person for signer in signers)
            waits = not first and not own and guards(ledger)
            from_ms = good_from(person, intent, signers) if waits else 0
            _add_key(ledger, person, change, from_ms)
        elif command.plan is not None:
            _plan(ledger, change, person, intent, signers)
        elif command.grant_attribute is not None and intent.contract_version > 3:
            attributes.grant(ledger, change, person, signers)
        elif command.revoke_attribute is not None and intent.contract_version > 3:
            attributes.revoke(change, person)
        else:
            _change(ledger, command, change, person)
            if command.revoke_key is not None:
                _end_plan(person, change.key, last_until(signers) or intent.not_before_ms)
        ledger.count(person.member, administers(person) - before)
        if is_staff(person) and not was_staff:
            _note(ledger, ledger.staff_ms, change.person, intent, signers)


def _note(ledger, times, person, intent, signers):
    row = ledger.versions.find("people")
    if row is not None and row.newest > 4:
        times[person] = after(0, intent, signers)


def _change_node(ledger, command):
    if command.add_key is not None:
        key = embedded(command.add_key, "key")
        demand(key.scheme != keys.WEBAUTHN, "scheme")
        ledger.add_key(key, node=command.add_key.person)
        return
    change = command.revoke_key
    key = ledger.keys.get(change.key, (None,))[0]
    demand(key is not None and key.node == change.person and not key.revoked, "key")
    key.revoked = 1


def guards(ledger):
    """Whether keys that others add have to wait."""
    row = ledger.versions.find("people")
    return row is not None and row.newest > 2


def _add_key(ledger, person, change, from_ms):
    demand(len(person.keys) < KEYS_MAX, "keys")
    key = ledger.add_key(embedded(change, "key"), person=change.person, from_ms=from_ms)
    person.keys = sorted(person.keys + [key])


def _revoke_key(ledger, person, key):
    demand(key in person.keys, "key")
    person.keys = [one for one in person.keys if one != key]
    ledger.keys[key][0].revoked = 1
    if not person.keys and guards(ledger):
        person.had_keys = 1


def _change(ledger, command, change, person):
    if command.revoke_key is not None:
        _revoke_key(ledger, person, change.key)
    elif command.grant_role is not None:
        ledger.appoint([change.role], person.member)
        known = change.role in ledger.parameters.roles
        demand(known and change.role not in person.roles, "role")
        person.roles = sorted(person.roles + [change.role])
    elif command.revoke_role is not None:
        demand(change.role in person.roles, "role")
        person.roles = [role for role in person.roles if role != change.role]
    elif command.leave is not None:
        held = person.keys or person.roles or person.attributes or person.vouched
        held = held or person.recovery is not None or person.next_recovery is not None
        demand(is_name(change.reason) and held, "leave")
        for key in person.keys:
            _revoke_key(ledger, person, key)
        person.roles, person.attributes, person.vouched = [], [], []
        person.recovery = None
        _plan_ahead(person)
    else:
        attributes.change_own(command, change, person)


def _plan(ledger, plan, person, intent, signers):
    count = len(plan.trustees) + len(plan.members)
    if count == 0:
        demand(plan.threshold == 0 and plan.delay_ms == 0, "plan")
    else:
        demand(count <= TRUSTEES_MAX and 1 <= plan.threshold <= count, "trustees")
        for named in (plan.trustees, plan.members):
            demand(named == sorted(set(named)), "trustees")
        known = all(one in ledger.people and one != plan.person for one in plan.trustees)
        demand(known and all(map(ledger.takes_part, plan.members)), "trustees")
        demand(plan.delay_ms <= DELAY_MS, "delay")
    strict = ledger.versions.is_strict()
    before = recovery(person, strict and last_until(signers) or intent.not_before_ms)
    delay_ms = before.delay_ms if before else USUAL_DELAY_MS if strict else 0
    person.recovery = before if delay_ms > 0 else plan if count > 0 else None
    _plan_ahead(person)
    if delay_ms > 0 and (before is not None or count > 0):
        stamped = [signer.key for signer in signers if strict]
        keys_of_it = [key for key in person.keys if key in stamped]
        _plan_ahead(person, plan, after(delay_ms, intent, signers), keys_of_it)


def _plan_ahead(person, plan=None, from_ms=0, stamped=()):
    """The plan that counts later, if any, and the person's keys that stamped it."""
    person.next_recovery, person.next_recovery_ms = plan, from_ms
    person.next_recovery_keys = list(stamped)


def _end_plan(person, key, at_ms):
    """A plan that does not count yet ends with the last key that stamped it."""
    if at_ms < person.next_recovery_ms and key in person.next_recovery_keys:
        person.next_recovery_keys = [one for one in person.next_recovery_keys if one != key]
        if not person.next_recovery_keys:
            _plan_ahead(person)
