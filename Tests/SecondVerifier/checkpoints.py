"""What was said of the log: docs/reference/proof-format.md, "Quorum", "Witnesses" and "Known checkpoint"."""

import keys
from consensus import is_quorum
from messages import embedded
from refusals import parsed, require
from trees import goes_on

PATH_MAX = 63


def signers(note, known):
    """The time in milliseconds of each of the `known` (name, key) that signed."""
    times = []
    for name, key in known:
        lines = [one for one in note.signatures if keys.cosignature_holds(note, one, name, key)]
        if lines:
            times.append(1000 * int.from_bytes(lines[0][2][:8], "big"))
    return times


def has_quorum(note, known, quorum, since_ms=0):
    """Whether that quorum of the `known` (name, key) signed, then or later."""
    return is_quorum(sum(time >= since_ms for time in signers(note, known)), len(known), quorum)


def check_quorum(note, members, rule, trust, not_before_ms):
    """Every line is a member's, none stands twice, and a quorum of validators is there, in time."""
    names = {f"{note.origin}/{member.hex()}": key for member, key in members.items()}
    signed = set()
    for line in note.signatures:
        name = line[0]
        fresh = name in names and name not in signed
        holds = fresh and keys.cosignature_holds(note, line, name, names[name])
        require(holds, "cosignature-invalid")
        signed.add(name)
    validators, quorum = rule
    counted = [(f"{note.origin}/{member.hex()}", members[member]) for member in validators]
    require(has_quorum(note, counted, quorum), "quorum-missing")
    require(has_quorum(note, counted, quorum, not_before_ms), "stale")
    if trust.keys:
        require(has_quorum(note, trust.keys, trust.quorum, not_before_ms), "stale")


def check_witnesses(proof, note, asked, not_before_ms):
    """Each of the witnesses `asked` for (name, key) cosigned the checkpoint, in time."""
    if not asked:
        return
    signed = note.text + b"\n" + proof.witnesses
    times = signers(parsed("witness-missing", keys.parse_note, signed), asked)
    require(len(times) == len(asked), "witness-missing")
    require(min(times) >= not_before_ms, "stale")


def check_known(proof, note, known):
    """The log goes on from a checkpoint that the checker has kept."""
    require(known.origin == note.origin, "other-log")
    require(known.size <= note.size, "rolled-back")
    if known.size == note.size:
        require(known.root == note.root, "forked")
        return
    since = embedded(proof, "since")
    require(proof.since is not None and since.size == known.size, "consistency-missing")
    fits = len(since.path) <= PATH_MAX and all(len(step) == 32 for step in since.path)
    require(fits, "path-malformed")
    require(goes_on(known.size, known.root, note.size, note.root, since.path), "forked")
