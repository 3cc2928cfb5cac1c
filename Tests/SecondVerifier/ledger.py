"""The rules of docs/reference/proof-format.md: "Genesis and block 0", "Membership and subject"."""

import re
from types import SimpleNamespace

import attributes
import chains
import deferrals
import keys
import known_keys
import people
import records
from approvals import Approvals
from consensus import SEATS_MIN, Consensus
from keys import check_stamp_holds
from messages import Malformed, embedded, encode, new
from parsing import checked_path, first_version, is_for_all, key_of, read_command
from policies import AUTHORS, ROLES, administrator, is_name, majority
from refusals import Refused, demand, require
from trees import NOTHING, domain, root_from, state_root, tagged, u32
from versions import Versions

ETCD_KEY = b"z\x07membersetcd"
FIRST_OFFICER_KEY = b"z\x06peopleo"
OFFICER = "privacy-officer"
KINDS = ("hospital", "practice", "pharmacy", "laboratory", "insurer", "manufacturer", "research")


class Ledger:
    """Members, nodes, people and keys of one channel, as the ledger has them at some place."""

    def __init__(self, genesis, channel):
        self.genesis, self.channel = genesis, channel
        self.network, self.clock = genesis.network, genesis.body.created_ms
        self.parameters = embedded(genesis.body, "parameters")
        self.members, self.nodes, self.people, self.keys = {}, {}, {}, {}
        self.enrolled_ms, self.staff_ms = {}, {}
        self.authorities, self.releasers = {}, {}
        self.first_officers: dict[bytes, bytes] = {}
        self.accepted, self.height = set(), 1
        self.approvals = Approvals(self)
        self.versions = Versions(genesis.body.contracts)
        self.consensus = Consensus(channel, self.parameters.quorum)
        body = genesis.body
        for member in body.members:
            if member.id in channel.members:
                nodes = [node for node in body.nodes if node.member == member.id]
                people = [person for person in body.people if person.member == member.id]
                self.admit(member, nodes, people)

    # --- block 0 ---

    def block_zero(self):
        """The header that the genesis founds; the state must be as the genesis left it."""
        entries = [(b"g", encode(self.parameters))]
        for kind, states in (("m", self.members), ("n", self.nodes), ("p", self.people)):
            entries += [(kind.encode() + key, encode(state)) for key, state in states.items()]
        entries += [(b"k" + key, encode(state)) for key, (state, _) in self.keys.items()]
        if self.genesis.body.contracts:
            rows = [new("ActiveContract", **vars(row)) for row in self.versions.rows]
            entries.append((b"v", encode(new("ContractsState", contracts=rows))))
            if self.versions.find("members") and self.versions.find("members").newest >= 2:
                entries.append((b"l", encode(new("MembersRoll", members=sorted(self.members)))))
        if self.consensus.endpoints:
            etcd = new("EtcdState", endpoints=self.consensus.endpoints)
            entries.append((ETCD_KEY, encode(etcd)))
        for member, person in self.first_officers.items():
            entries.append((FIRST_OFFICER_KEY + member, b"\x0a\x10" + person))
        entries.sort()
        written = b"".join(u32(len(k)) + k + u32(len(v)) + v for k, v in entries)
        created = self.genesis.body.created_ms
        batch = encode(new("Batch", time_ms=created, seal=1))
        ordering = new("Ordering", kind=self.channel.ordering, batch=tagged("batch", batch))
        header = new(
            "Header", version=1, network=self.network, channel=self.channel.name, time_ms=created,
            previous=bytes(32), accepted_root=NOTHING, refused_root=NOTHING, log_root=NOTHING,
            state_writes=tagged("state-writes", written), state_root=state_root(entries),
            ordering=ordering)  # fmt: skip
        return encode(header)

    # --- members, nodes, people ---

    def admit(self, member, nodes, people):
        sizes = len(member.id) == 16 and 1 <= len(member.name.encode()) <= 200
        demand(sizes and 1 <= len(member.authority) <= 16_384, "member")
        valid_key(new("PublicKey", scheme=keys.ED25519, bytes=member.checkpoint_key))
        demand(re.fullmatch(r"([A-Z]{2})?", member.jurisdiction) is not None, "jurisdiction")
        demand(member.kind in ("", "unspecified", *KINDS), "kind")
        demand(member.id not in self.members and nodes, "member")
        demand(all(one.member == member.id for one in nodes + people), "member")
        state = new("MemberState", description=member)
        self.members[member.id] = state
        for node in nodes:
            self.add_node(node)
        for person in people:
            self.enrol(person)
        demand(state.administrators > 0, "no administrator")
        officers = [person for person in people if OFFICER in person.roles]
        if member.kind and len(officers) == 1 and "administrator" in officers[0].roles:
            self.first_officers[member.id] = officers[0].id

    def appoint(self, roles: list[str], member: bytes) -> None:
        """Takes the officer's role from the first administrator, before anybody is given it."""
        if OFFICER in roles and member in self.first_officers:
            first = self.people[self.first_officers.pop(member)]
            first.roles = [role for role in first.roles if role != OFFICER]

    def takes_part(self, member):
        return member in self.members and not self.members[member].until

    def roll(self):
        """Those who have a vote."""
        return [member for member in self.members if self.takes_part(member)]

    def add_node(self, node):
        demand(len(node.id) == 16 and len(node.member) == 16, "node")
        demand(len(node.sealing_key) == 1216 and node.id not in self.nodes, "node")
        demand(node.id not in self.people or not people.guards(self), "node")
        stamp_key, transport_key = embedded(node, "stamp_key"), embedded(node, "transport_key")
        demand(keys.WEBAUTHN not in (stamp_key.scheme, transport_key.scheme), "node")
        self.add_key(stamp_key, node=node.id)
        valid_key(transport_key)
        self.nodes[node.id] = new("NodeState", description=node)

    def enrol(self, person):
        demand(len(person.id) == 16 and len(person.member) == 16, "person")
        demand(len(person.keys) <= 16 and len(set(person.roles)) == len(person.roles), "person")
        demand(person.member in self.members and person.id not in self.people, "person")
        demand(person.id not in self.nodes or not people.guards(self), "person")
        demand(all(role in self.parameters.roles for role in person.roles), "role")
        self.appoint(person.roles, person.member)
        ids = [self.add_key(key, person=person.id) for key in person.keys]
        state = new("PersonState", member=person.member, roles=sorted(person.roles))
        state.keys = sorted(ids)
        self.people[person.id] = state
        self.count(person.member, people.administers(state))

    def add_key(self, public_key, **owner):
        key = valid_key(public_key)
        demand(key.id not in self.keys, "key is known")
        self.keys[key.id] = (new("KeyState", key=public_key, **owner), key)
        return key.id

    def count(self, member, change):
        state = self.members[member]
        if change:
            state.administrators += change
            demand(state.administrators > 0, "last administrator")

    # --- transactions ---

    def check_submission(self, proven, transaction):
        node = self.nodes.get(proven.node)
        require(node is not None and not node.retired, "submission-stamp")
        path = checked_path(proven.submission_path)
        size = proven.submission_size
        root = root_from(transaction.digest, proven.submission_index, size, path)
        require(root is not None, "submission-stamp")
        message = domain("submission") + self.network + proven.node + u32(size) + root
        signers = [key_of(key) for key in known_keys.stamp_keys(node)]
        holds = any(key.verifies(proven.submission_signature, message) for key in signers)
        require(holds, "submission-stamp")

    def check_stamps(self, transaction):
        """StampFault at the first stamp that does not hold."""
        for stamp in transaction.stamps:
            _, key = self.keys.get(stamp.key, (None, None))
            if key is None:
                raise keys.StampFault("stamp-unknown-key")
            check_stamp_holds(stamp, transaction.id, key)

    def vouched(self, stamp):
        """Who made a stamp, and the member whose word that is."""
        owner, _ = self.keys[stamp.key]
        if owner.person:
            return f"{owner.person.hex()} of {self.people[owner.person].member.hex()}"
        return f"{owner.node.hex()} of {self.nodes[owner.node].description.member.hex()}"

    def apply(self, proven, transaction):
        """Runs the contract. After a refusal this ledger is of no use."""
        intent = transaction.intent
        self.approvals.drop()
        if not self.is_first(intent):
            self.versions.demand_active(intent)
        demand(intent.network == self.network and intent.channel == self.channel.name, "ledger")
        time = deferrals.window_time(self, transaction)
        demand(intent.not_before_ms <= time, "window")
        demand(time <= intent.not_after_ms or deferrals.may_be_late(self, intent), "window")
        length = intent.not_after_ms - intent.not_before_ms
        demand(length <= self.parameters.window_max_ms, "window")
        demand(transaction.id not in self.accepted, "duplicate")
        governs = intent.contract in ("members", "people")
        demand(not (governs and transaction.id in self.approvals.kept), "duplicate")
        signers = self.signers(proven.node, transaction)
        author = self.people[intent.author]
        if intent.contract == "records":
            records.apply(self, transaction, author.member, signers)
        else:
            attachment = transaction.attachment
            empty = not (attachment.writes or attachment.claims or attachment.released)
            demand(empty, "attachment")
            if governs:
                self.govern(intent, proven.node, signers)
            else:
                self.approvals.apply(transaction, proven.node)
        self.accepted.add(transaction.id)

    def begin(self, height):
        """The block of an activation begins; False where none waits for that height."""
        self.height = max(self.height, height)
        is_older = self.versions.find("records") is not None and not self.versions.officers_write()
        begun = self.versions.begin(height)
        if is_older and self.versions.officers_write():
            self.parameters.roles = sorted({*self.parameters.roles, "supply-chain-officer"})
        self.seat()
        return begun

    def seat(self, always: bool = False, named: list[bytes] | None = None) -> None:
        """Records the validators, from version 7 of members and the fourth member on."""
        needed = always or self.consensus.rules or len(self.roll()) >= SEATS_MIN
        if needed and self.versions.find("members").newest >= 7:
            self.consensus.seat(self.roll(), named)

    def is_first(self, intent):
        if intent.contract != "members":
            return False
        try:
            return self.versions.is_first(intent, read_command(intent))
        except Refused:
            return False

    def signer(self, person, until=0, key=b""):
        """A person as policies see one; None for people of a member that was struck."""
        state = self.people[person]
        if not self.takes_part(state.member):
            return None
        more = [own.like for own in self.parameters.own_roles if own.name in state.roles]
        return SimpleNamespace(
            person=person, member=state.member, roles=state.roles + more,
            attributes=attributes.held(self, state), until=until, key=key)  # fmt: skip

    def signers(self, node, transaction):
        """Who signed."""
        intent = transaction.intent
        person = self.people.get(intent.author)
        demand(person is not None, "author")
        demand(person.member == self.nodes[node].description.member, "member")
        demand(self.takes_part(person.member), "member")
        hands_over = intent.contract == "records" and intent.contract_version > 1
        found, authored = [], False
        releaser = self.releasers[transaction.id] = deferrals.releaser(self, transaction)
        for stamp in transaction.stamps:
            key, _ = self.keys[stamp.key]
            if transaction.deferral is not None and stamp.purpose == keys.APPROVE:
                demand(key.person and not key.revoked and key.from_ms <= self.clock, "key")
                found += [self.signer(releaser)] if key.person == releaser else []
                continue
            demand((releaser or not key.revoked) and key.from_ms <= intent.not_before_ms, "key")
            if stamp.purpose == keys.AUTHOR:
                demand(key.person == intent.author, "not the author's key")
                signer, authored = intent.author, True
            elif stamp.purpose == keys.ON_BEHALF:
                stated = transaction.attachment.on_behalf is not None
                demand(stated and intent.contract == "records" and key.node == node, "on behalf")
                signer, authored = intent.author, True
            elif hands_over and stamp.purpose in (keys.HAND_OVER, keys.ACCEPT):
                demand(len(key.person) == 16, "a node's key")
                continue
            else:
                demand(stamp.purpose == keys.APPROVE and len(key.person) == 16, "purpose")
                signer = key.person
            found.append(self.signer(signer, key=stamp.key))
        found = [one for one in found if one is not None]
        demand(authored, "no author's stamp")
        if hands_over:
            first = chains.first_giver(transaction.stamps)
            if first is not None and self.keys[first][0].person != intent.author:
                raise Refused("by somebody else", "hand-over-not-holder")
        return found

    def govern(self, intent, by_node, signers):
        """Carries out a command about members or people."""
        command = read_command(intent)
        demand(intent.contract_version >= first_version(command), "version")
        if intent.contract == "members":
            self.members_command(command, self.people[intent.author].member, by_node, signers)
        else:
            people.apply(self, intent, command, signers)

    def declared(self, intent):
        """The policy of a proposed command, and the member that it concerns."""
        if intent.contract in ("programs", "bridges"):
            return majority(self.roll()), self.people[intent.author].member
        command = read_command(intent)
        if intent.contract == "members":
            member = self.people[intent.author].member
            if command.replace_orderer is not None:
                policy = self.consensus.replacement_policy(command.replace_orderer, self.roll())
                return policy, member
            wide = self.takes_majority(command, member)
            return majority(self.roll()) if wide else administrator(), member
        return people.declared(self, intent, command)

    def members_command(self, command, member, by_node, signers):
        if self.takes_majority(command, member):
            self.demand_majority(signers)
        else:
            demand_administrator(signers, member)
        if command.activate is not None:
            self.versions.activate(command.activate, self.height)
        elif command.cancel_activation is not None:
            self.versions.cancel(command.cancel_activation.height)
        elif command.pause is not None:
            self.versions.pause(command.pause.contract, True)
        elif command.resume is not None:
            self.versions.pause(command.resume.contract, False)
        elif command.admit is not None:
            admit = command.admit
            self.admit(embedded(admit, "member"), admit.nodes, admit.people)
            self.seat()
        elif command.add_node is not None:
            node = embedded(command.add_node, "node")
            demand(node.member == member, "member")
            self.add_node(node)
        elif command.retire_node is not None:
            node = self.nodes.get(command.retire_node.node)
            demand(node is not None and node.description.member == member, "node")
            demand(node.description.id != by_node, "node")
            node.retired = 1
        elif command.strike is not None:
            self.members[command.strike.member].until = self.height
            self.seat()
        elif command.set_kind is not None:
            demand(self.takes_part(command.set_kind.member), "member")
            demand(command.set_kind.kind in KINDS, "kind")
        elif command.role is not None:
            self.change_role(command.role)
        elif command.use_etcd is not None:
            self.consensus.use_etcd(command.use_etcd.endpoints)
        elif command.set_quorum is not None:
            self.consensus.set_quorum(command.set_quorum.quorum)
            self.seat(always=True)
        elif command.name_validators is not None:
            self.seat(always=True, named=command.name_validators.members)
        elif command.replace_orderer is not None:
            self.replace_orderer(command.replace_orderer, member, by_node, signers)
        else:
            known_keys.apply(self, command, member)

    def replace_orderer(
        self, command: SimpleNamespace, member: bytes, by_node: bytes, signers: list
    ) -> None:
        _, (_, (_, count, validators)) = self.consensus.replacement_policy(command, self.roll())
        held = {administrator(one.member) for one in signers if "administrator" in one.roles}
        demand(len(held & set(validators)) >= count and command.node == by_node, "orderer")
        self.consensus.orderer = member
        if command.endpoints:
            self.consensus.use_etcd(command.endpoints)

    def change_role(self, role):
        """Adds a role of the network's own, or retires it: who holds it keeps its permissions."""
        parameters = self.parameters
        known = [one.like for one in parameters.own_roles if one.name == role.name]
        listed = role.name in parameters.roles
        if not role.like:
            demand(known and listed, "role")
            parameters.roles = [one for one in parameters.roles if one != role.name]
            return
        demand(is_name(role.name) and role.name not in ROLES and role.like in AUTHORS, "role")
        demand(not listed and known in ([], [role.like]), "role")
        parameters.roles = parameters.roles + [role.name]
        if not known:
            demand(len(parameters.own_roles) < 256, "role")
            parameters.own_roles = parameters.own_roles + [role]

    def takes_majority(self, command, member):
        if command.admit is not None:
            return self.versions.find("members").newest >= 2
        if command.strike is not None:
            struck = command.strike.member
            demand(self.takes_part(struck), "member")
            if self.consensus.endpoints:
                demand(len(self.roll()) > 1, "last member")
            elif self.consensus.orderer:
                demand(struck != self.consensus.orderer, "orderer")
            else:
                demand(struck not in self.channel.members, "founder")
            return struck != member
        if command.name_validators is not None:
            self.consensus.check_named(command.name_validators.members, self.roll())
        return is_for_all(command)

    def demand_majority(self, signers):
        held = {one.member for one in signers if "administrator" in one.roles}
        roll = set(self.roll())
        demand(2 * len(held & roll) > len(roll), "majority")


def valid_key(public_key):
    try:
        return key_of(public_key)
    except Malformed:
        raise Refused("key") from None


def demand_administrator(signers, member):
    held = any(one.member == member and "administrator" in one.roles for one in signers)
    demand(held, "administrator")
