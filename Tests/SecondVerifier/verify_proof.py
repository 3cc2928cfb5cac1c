#!/usr/bin/env python3
"""A second verifier of Cairn's proofs, written from docs/reference/proof-format.md; no code of the first one in it.

usage: verify_proof.py PROOF TRUST [MS [NOTE [WITNESSES]]]
                                     exit 0: it holds; 1: refused, and the reason is printed;
                                     PROOF may be a disclosure
       verify_proof.py --list FILE   the same arguments on each line, with tabs between them; prints
                                     `holds` or a reason for each

TRUST is a genesis file or a file of checkpoint keys. MS is a time in milliseconds since 1970: what
was signed or sealed before it is refused as stale; 0 asks for none. NOTE is a checkpoint that was
kept: the log must go on from there. WITNESSES is a file of witnesses' keys: each must have cosigned. For
either, - is none. Needs Python 3.10 and `cryptography`.
"""

import sys
from types import SimpleNamespace

sys.dont_write_bytecode = True  # nothing appears beside the sources

import certificates
import chains
import disclosures
import elements
import keys
import states
from checkpoints import check_known, check_quorum, check_witnesses, has_quorum
from consensus import MAJORITY, TWO_THIRDS
from ledger import Ledger
from messages import Malformed, decode, embedded
from parsing import BadPath, checked_path, parse_genesis, parse_transaction, parse_writes
from policies import is_name
from refusals import Refusal, Refused, parsed, require
from trees import block_hash, root_before, root_from, sha256
from versions import VersionUnknown

MAGIC = {1: b"cairn-proof-1\n", 2: b"cairn-proof-2\n"}


def read_file(data):
    known = [number for number, magic in MAGIC.items() if data.startswith(magic)]
    require(known and len(MAGIC[1]) + 32 < len(data) <= 268_435_456, "damaged")
    require(sha256(data[:-32]) == data[-32:], "damaged")
    proof = parsed("damaged", decode, "Proof", data[len(MAGIC[1]) : -32])
    require(proof.version == known[0], "damaged")
    added = proof.state is not None or proof.since is not None
    added = added or proof.certificates or proof.activations or proof.witnesses
    if proof.version == 1:
        require(not added, "damaged")
    elif proof.subject is not None:
        require(proof.seal is not None, "damaged")
    else:
        spoken = proof.seal or proof.write or proof.opening or proof.record or proof.certificates
        require(proof.state is not None and not spoken, "damaged")
    return proof


def read_trust(data):
    """The bytes of a genesis, or a list of keys."""
    try:
        parse_genesis(data)
        return SimpleNamespace(genesis=data, keys=None)
    except Malformed:
        lines = [b" ".join(line.split()) for line in data.splitlines()]
        listed = [line for line in lines if line != b"quorum two-thirds"]
        quorum = MAJORITY if listed == lines else TWO_THIRDS
        found = keys.parse_key_file(b"\n".join(listed))
        return SimpleNamespace(genesis=None, keys=found, quorum=quorum)


class Log:
    """The log as the checkpoint fixes it."""

    def __init__(self, note):
        self.note = note

    def check(self, leaf, index, path, reason):
        """Refuses for `reason` where the path leads to another root."""
        checked_path(path)
        require(index < self.note.size, "beyond-log")
        root = root_from(leaf, index, self.note.size, path)
        require(root is not None, "path-malformed")
        require(root == self.note.root, reason)


def verify(data, trust, not_before_ms=0, known=None, witnesses=()):
    """What a proof says; Refusal with the first reason why it does not hold."""
    if data.startswith(disclosures.MAGIC):
        try:
            return disclosures.verify(
                data, lambda proof: verify(proof, trust, not_before_ms, None, witnesses)
            )
        except Refused as no:
            raise Refusal(no.reason) from None
    try:
        return _verify(data, trust, not_before_ms, known, witnesses)
    except BadPath:
        raise Refusal("path-malformed") from None
    except keys.Unsupported:
        raise Refusal("scheme-unsupported") from None
    except VersionUnknown:
        raise Refusal("version-unknown") from None


def _verify(data, trust, not_before_ms, known, witnesses):
    proof = read_file(data)
    require(trust.genesis in (None, proof.genesis), "genesis-not-trusted")
    genesis = parsed("genesis-invalid", parse_genesis, proof.genesis)
    note = parsed("checkpoint-invalid", keys.parse_note, proof.checkpoint)
    if trust.keys is not None:
        require(has_quorum(note, trust.keys, trust.quorum), "checkpoint-not-trusted")
    origin = f"cairn/{genesis.network.hex()}/"
    channels = [one for one in genesis.body.channels if origin + one.name == note.origin]
    require(channels, "checkpoint-invalid")
    log = Log(note)
    try:
        ledger = Ledger(genesis, channels[0])
    except Refused:
        raise Refusal("genesis-seal") from None
    named = [embedded(proof, part).leaf for part in ("subject", "seal")]
    named += [one.leaf for one in proof.membership + proof.activations]
    named.append(embedded(embedded(proof, "state"), "seal").leaf)
    require(max(named) < note.size, "beyond-log")
    check_block_zero(proof, ledger, log)
    # Files of version 1 always have a subject; where it is left out, it is malformed.
    has_subject = proof.subject is not None or proof.version == 1
    header = check_seal(proof, ledger, log) if has_subject else None
    activations = check_activations(proof, ledger, log)
    members = replay(proof, ledger, log, header, activations)
    check_quorum(note, members, ledger.consensus.rule(ledger.roll()), trust, not_before_ms)
    check_witnesses(proof, note, witnesses, not_before_ms)
    if known is not None:
        check_known(proof, note, known)
    said = {"network": ledger.network.hex(), "checkpoint_size": note.size}
    if has_subject:
        write = proof_write(proof)
        stamped = {stamp.key for stamp in write[0].stamps}
        held = certificates.all_hold(proof.certificates, ledger, stamped, header.time_ms // 1000)
        require(held, "certificate-invalid")
        said |= report(proof, header, write, ledger)
    if proof.state is not None:
        state = check_state(proof, ledger, log)
        require(state["state_sealed_ms"] >= not_before_ms, "stale")
        said |= state
    return said


def parse_header(data, ledger, reason):
    """A well-formed header of this channel."""
    header = parsed(reason, decode, "Header", data)
    ordering = embedded(header, "ordering")
    digests = [
        header.network, header.previous, header.accepted_root, header.refused_root,
        header.log_root, header.state_writes, ordering.batch,
    ]  # fmt: skip
    fits = all(len(digest) == 32 for digest in digests) and len(header.state_root) in (0, 32)
    fits = fits and header.version == 1 and is_name(header.channel) and 1 <= ordering.kind <= 3
    fits = fits and (header.state_lag == 0 or header.state_root and header.state_lag < header.height)
    require(fits, reason)
    here = header.network == ledger.network and header.channel == ledger.channel.name
    require(here, reason)
    return header


def check_activations(proof, ledger, log):
    """The heights at which versions took effect, each with the leaf before it, in order."""
    found, reason = [], "activation-invalid"
    for seal in proof.activations:
        header = parse_header(seal.header, ledger, reason)
        require(header.log_size == seal.leaf and header.height < 2**64 - 1, reason)
        log.check(block_hash(seal.header), seal.leaf, seal.path, reason)
        require(not found or found[-1][0] < seal.leaf, reason)
        found.append((seal.leaf, header.height + 1))
    return found


def check_state(proof, ledger, log):
    """What the state held, under a state root of the log."""
    state, reason = proof.state, "state-seal-invalid"
    seal = embedded(state, "seal")
    header = parse_header(seal.header, ledger, reason)
    log.check(block_hash(seal.header), seal.leaf, seal.path, reason)
    require(header.log_size == seal.leaf, reason)
    require(header.log_root == root_before(seal.leaf, seal.path), reason)
    require(header.state_root, reason)
    holds = state.key and states.root_of(state) == header.state_root
    inner = not holds and states.inner_root_of(state) == header.state_root
    require(holds, "inner-node" if inner else "state-mismatch")
    return {
        "state_key": state.key.hex(),
        "state_present": bool(state.present),
        "state_value": state.value.hex(),
        "state_height": header.height - header.state_lag,
        "state_sealed_ms": header.time_ms,
    }


def check_block_zero(proof, ledger, log):
    seal = embedded(proof, "genesis_seal")
    require(seal.leaf == 0 and seal.header == ledger.block_zero(), "genesis-seal")
    log.check(block_hash(seal.header), 0, seal.path, "other-log")


def check_seal(proof, ledger, log):
    """The header of the subject's block."""
    seal = embedded(proof, "seal")
    header = parse_header(seal.header, ledger, "seal-invalid")
    require(header.height > 0, "seal-invalid")
    log.check(block_hash(seal.header), seal.leaf, seal.path, "seal-invalid")
    count = header.accepted_count
    require(header.log_size == seal.leaf and 0 < count < header.log_size, "seal-invalid")
    require(header.log_root == root_before(seal.leaf, seal.path), "seal-invalid")
    subject = embedded(proof, "subject").leaf
    require(seal.leaf - count <= subject < seal.leaf, "seal-invalid")
    return header


def replay(proof, ledger, log, header, activations):
    """Takes all transactions of the proof in the order of the log; gives the members' keys.

    `header` is of the subject's block; None where there is no subject.
    """

    def activate(before):
        while activations and activations[0][0] < before:
            require(ledger.begin(activations.pop(0)[1]), "activation-invalid")

    def take_subject():
        activate(subject)
        apply_subject(proof, ledger, log, header)

    subject = embedded(proof, "subject").leaf if header else None
    done, following, seen = header is None, 1, set()
    for proven in proof.membership:
        require(proven.leaf not in seen and proven.leaf != subject, "leaf-repeated")
        seen.add(proven.leaf)
        require(proven.leaf >= following, "membership-invalid")
        if not done and proven.leaf > subject:
            take_subject()
            done = True
        activate(proven.leaf)
        apply_membership(proven, ledger, log, proof.seal, header)
        following = proven.leaf + 1
    if not done:
        take_subject()
    activate(log.note.size)
    return {key: ledger.members[key].description.checkpoint_key for key in ledger.roll()}


def apply_membership(proven, ledger, log, seal, header):
    transaction = parsed("membership-invalid", parse_transaction, proven.transaction)
    try:
        ledger.check_stamps(transaction)
    except keys.StampFault:
        raise Refusal("membership-invalid") from None
    ledger.check_submission(proven, transaction)
    log.check(transaction.digest, proven.leaf, proven.path, "not-in-log")
    known = transaction.intent.contract in ("members", "people", "approvals")
    require(known, "membership-invalid")
    ledger.clock = max(ledger.clock, transaction.intent.not_before_ms)
    late = header and proven.leaf < seal.leaf and ledger.clock > header.time_ms
    require(not late, "membership-invalid")
    try:
        ledger.apply(proven, transaction)
    except Refused:
        raise Refusal("membership-invalid") from None


def apply_subject(proof, ledger, log, header):
    proven = embedded(proof, "subject")
    transaction = parsed("subject-invalid", parse_transaction, proven.transaction)
    author = transaction.intent.author
    require(author in ledger.people, "subject-refused")
    for stamp in transaction.stamps:
        if stamp.purpose == keys.AUTHOR and stamp.key in ledger.keys:
            require(ledger.keys[stamp.key][0].person == author, "author-swapped")
    try:
        ledger.check_stamps(transaction)
    except keys.StampFault as fault:
        raise Refusal(fault.reason) from None
    ledger.check_submission(proven, transaction)
    log.check(transaction.digest, proven.leaf, proven.path, "not-in-log")
    writes = parsed("subject-invalid", parse_writes, transaction)
    named = proof.write < len(writes) and writes[proof.write].record == proof.record
    require(named, "write-missing")
    require(header.time_ms >= ledger.clock, "seal-invalid")
    ledger.clock = header.time_ms
    try:
        ledger.apply(proven, transaction)
    except Refused as no:
        raise Refusal(no.reason or "subject-refused") from None


def proof_write(proof):
    transaction = parse_transaction(proof.subject.transaction)
    return transaction, parse_writes(transaction)[proof.write]


def report(proof, header, found, ledger):
    """Checks the opening, and tells what is proved."""
    transaction, write = found
    satisfied = transaction.attachment.writes[proof.write].satisfied_by
    if proof.opening is not None:
        opening = proof.opening
        fits = len(opening.secret) == 32
        fits = fits and elements.opens(write.commitment, opening.content, opening.secret)
        require(fits, "opening-mismatch")
    chain = chains.hops(transaction.stamps) if transaction.intent.contract_version > 1 else []
    deferred = {}
    if transaction.deferral is not None:
        deferred["claimed_ms"] = transaction.deferral.claimed_ms
        deferred["released_by"] = (ledger.releasers[transaction.id] or b"").hex()
    return {
        "transaction": transaction.id.hex(),
        "record": (satisfied or write.record).hex(),
        "version": 0 if satisfied else write.previous + 1,
        "author": transaction.intent.author.hex(),
        "signers": ", ".join(map(ledger.vouched, transaction.stamps)),
        "hand_overs": ", ".join(f"{giver.hex()} to {taker.hex()}" for giver, taker in chain),
        "height": header.height,
        "time_ms": header.time_ms,
        **deferred,
        "content_bytes": None if proof.opening is None else len(proof.opening.content),
    }


def read(path):
    with open(path, "rb") as file:
        return file.read()


def asked(not_before_ms="0", note="-", witnesses="-"):
    """What the checker wants besides: a time, a checkpoint to go on from, and witnesses."""
    known = None if note == "-" else keys.parse_note(read(note))
    named = () if witnesses == "-" else keys.parse_key_file(read(witnesses))
    return int(not_before_ms), known, named


def main(arguments):
    if len(arguments) == 2 and arguments[0] == "--list":
        for line in read(arguments[1]).decode().splitlines():
            proof, trust, *more = line.split("\t")
            try:
                verify(read(proof), read_trust(read(trust)), *asked(*more))
                print("holds")
            except Refusal as refusal:
                print(refusal.reason)
        return 0
    if len(arguments) not in (2, 3, 4, 5) or arguments[0].startswith("-"):
        print(__doc__, file=sys.stderr)
        return 2
    try:
        trust, more = read_trust(read(arguments[1])), asked(*arguments[2:])
    except (OSError, ValueError, Malformed) as problem:
        print(f"error: no trust file, time, checkpoint or keys: {problem}", file=sys.stderr)
        return 2
    try:
        said = verify(read(arguments[0]), trust, *more)
    except Refusal as refusal:
        print(refusal.reason)
        return 1
    for name, value in said.items():
        print(f"{name}: {value}")
    print("holds")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
