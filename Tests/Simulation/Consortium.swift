import Contracts
import Crypto
import LedgerCore
import ReleasesContract
import StandardContracts
import SwiftProtobuf
import TestSupport
import struct LedgerCore.Attachment
import struct LedgerCore.Digest

/// Two members, whose people have keys of every scheme, and acts of every contract: versions that
/// begin, hand-overs, proposals that wait for stamps of several people, a contract that is paused.
struct Consortium {
    private struct House {
        let member: Identifier
        let node: Signer
        let administrator: Signer
        let doctor: Signer
        let nurse: Signer
        /// The same two people, with keys that they are given later.
        let doctorByP256: Signer
        let nurseByMLDSA: Signer
        var acts: [UnverifiedTransaction] = []

        init(using random: inout SeededGenerator) throws {
            member = Identifier(using: &random)
            node = try Signer(using: &random)
            administrator = try Signer(using: &random)
            doctor = try Signer(using: &random)
            nurse = try Signer(using: &random)
            doctorByP256 = Signer(
                id: doctor.id, key: .p256(try .init(rawRepresentation: random.bytes(32))))
            nurseByMLDSA = Signer(
                id: nurse.id,
                key: .mldsa65(try .init(seedRepresentation: random.bytes(32), publicKey: nil)))
        }

        /// Everybody who stamps, under each of their keys.
        var people: [Signer] { [administrator, doctor, nurse, doctorByP256, nurseByMLDSA] }

        var founder: Founder {
            Founder(
                member: member, node: node,
                people: [
                    (administrator, ["administrator"]), (doctor, ["practitioner"]),
                    (nurse, ["nurse"]),
                ])
        }
    }

    private static let rounds = 4
    private static let minuteMs: UInt64 = 60_000

    private let genesis: Genesis
    private var houses: [House]
    private var random = SeededGenerator(seed: 0x5ee_d001)

    /// - Parameter contracts: versions that the network begins with; where there are none, the
    ///   first act that counts begins them.
    static func story(contracts: [WireContractVersion]) throws -> Story {
        var consortium = try Consortium(contracts: contracts)
        try consortium.beginVersions()
        for home in 0...1 { try consortium.addKeys(home) }
        for home in 0...1 {
            try consortium.care(home)
            try consortium.recover(home)
            try consortium.vouch(home)
        }
        for round in 0..<rounds {
            for home in 0...1 {
                try consortium.write(home, round)
                try consortium.propose(home, round)
            }
            try consortium.pause(round % 2)
        }
        var keys = [Digest: (PublicKey, ParsedKey)]()
        for signer in consortium.houses.flatMap({ [$0.node] + $0.people }) {
            let key = try signer.key.publicKey()
            keys[key.id] = (key, try ParsedKey(key))
        }
        return try Story(
            genesis: consortium.genesis,
            lanes: consortium.houses.map { Story.Lane(node: $0.node, transactions: $0.acts) },
            keys: keys)
    }

    private init(contracts: [WireContractVersion]) throws {
        houses = [try House(using: &random), try House(using: &random)]
        genesis = try Founder.genesis(
            houses.map(\.founder), roles: ["administrator", "auditor", "nurse", "practitioner"],
            contracts: contracts)
    }

    private mutating func intent(
        _ author: Signer, _ contract: Contracts.Name, _ version: UInt32, _ command: [UInt8],
        lastsMs: UInt64 = World.windowMs
    ) -> Intent {
        Intent(
            network: genesis.digest, channel: World.channel, author: author.id,
            notBeforeMs: World.startMs, notAfterMs: World.startMs + lastsMs,
            nonce: Identifier(using: &random), contract: contract.rawValue,
            contractVersion: version, command: command)
    }

    /// Adds what a house's node hands in, and gives its id.
    @discardableResult
    private mutating func add(
        _ home: Int, _ intent: Intent, _ attachment: Attachment = Attachment(),
        stamps: (Digest) throws -> [EStamp]
    ) throws -> Digest {
        let bytes = intent.bytes
        let id = Intent.id(of: bytes)
        houses[home].acts.append(
            try UnverifiedTransaction(
                intentBytes: bytes, stamps: try stamps(id), attachment: attachment))
        return id
    }

    /// Adds an act of the first of `people`, which the others approve.
    @discardableResult
    private mutating func act(
        _ home: Int, _ contract: Contracts.Name, _ version: UInt32, _ command: some Message,
        by people: Signer...
    ) throws -> Digest {
        let intent = intent(people[0], contract, version, Wire.encode(command))
        return try add(home, intent) { id in
            try people.enumerated().map { index, signer in
                try EStamp(
                    intent: id, purpose: index == 0 ? .author : .approve, signingWith: signer.key)
            }
        }
    }
}

// What they do.
extension Consortium {
    /// All versions, then the end of an old one; at several heights, for a seed's first batches may
    /// be empty.
    private mutating func beginVersions() throws {
        let administrators = houses.map(\.administrator)
        for height in [2, 4, 6] as [UInt64] {
            var begin = WireMembersCommand()
            begin.activate.versions = ContractRegistry.standard.versions.map { version in
                var version = version
                version.oldest = 0
                return version
            }
            begin.activate.height = height
            begin.activate.release = "0.4.0"
            var end = begin
            end.activate.height = height + 1
            end.activate.versions = ContractRegistry.standard.versions.filter {
                $0.contract == "people"
            }
            end.activate.versions[0].oldest = 2
            for command in [begin, end] {
                try act(0, .members, 2, command, by: administrators[0], administrators[1])
            }
        }
    }

    private mutating func addKeys(_ home: Int) throws {
        let house = houses[home]
        for (signer, owner) in [
            (house.doctorByP256, house.doctor), (house.nurseByMLDSA, house.nurse),
        ] {
            var command = WirePeopleCommand()
            command.addKey.person = signer.id.bytes.field
            command.addKey.key = try signer.key.publicKey().wire
            try act(home, .people, 2, command, by: house.administrator, owner)
        }
    }

    /// A referral that ends, an emergency and its review, what was read, and a file that two people
    /// let somebody at the other member have.
    private mutating func care(_ home: Int) throws {
        let house = houses[home]
        let other = houses[1 - home]
        var basis = WireBasisCommand()
        basis.open.kind = "relationship"
        basis.open.capacity = "staff"
        basis.open.grantee = other.member.bytes.field
        basis.open.handles = [Identifier(using: &random).bytes.field]
        basis.open.terms = Digest.sha256([2]).bytes.field
        let opened = try act(home, .basis, 1, basis, by: house.doctor)
        basis.end.basis = opened.bytes.field
        basis.end.reason = "discharged"
        try act(home, .basis, 1, basis, by: house.doctor)

        var emergency = WireEmergencyCommand()
        emergency.glass.terms = Digest.sha256([3]).bytes.field
        emergency.glass.reason = "unconscious"
        emergency.glass.custodian = other.member.bytes.field
        emergency.glass.atMs = World.startMs
        emergency.glass.number = 1
        var attachment = Attachment()
        attachment.onBehalf = .init(evidence: Digest.sha256([4]), tier: 1)
        let intent = intent(house.nurse, .emergency, 1, Wire.encode(emergency))
        let glass = try add(home, intent, attachment) { id in
            [try EStamp(intent: id, purpose: .onBehalf, signingWith: house.node.key)]
        }
        emergency.review.emergency = glass.bytes.field
        emergency.review.finding = "justified"
        try act(home, .emergency, 1, emergency, by: house.administrator)

        var access = WireAccessCommand()
        access.commit.receipts = 7
        access.commit.root = Digest.sha256([5]).bytes.field
        try act(home, .access, 1, access, by: house.node)

        var release = WireReleaseCommand()
        release.policy.policy =
            SignaturePolicy.and([.role(.administrator), .role(.practitioner)]).wire
        try act(home, .release, 1, release, by: house.administrator)
        release.ask.holder = house.member.bytes.field
        release.ask.terms = Digest.sha256([6]).bytes.field
        release.ask.purpose = "treat"
        release.ask.untilMs = World.startMs + 60 * Consortium.minuteMs
        let asked = try act(1 - home, .release, 1, release, by: other.nurse)
        release.answer.release = asked.bytes.field
        release.answer.approved = true
        release.answer.reason = "second-opinion"
        for person in [house.administrator, house.doctor] {
            try act(home, .release, 1, release, by: person)
        }
        release.give.release = asked.bytes.field
        try act(home, .release, 1, release, by: house.node)
    }

    /// Somebody names whom they trust, which counts only when this story is over. Meanwhile an
    /// administrator adds a key to them, and they take it back.
    private mutating func recover(_ home: Int) throws {
        let house = houses[home]
        let other = houses[1 - home]
        var command = WirePeopleCommand()
        command.plan.person = house.nurse.id.bytes.field
        command.plan.trustees = [house.doctor.id, other.doctor.id, other.nurse.id].sorted()
            .map { $0.bytes.field }
        command.plan.threshold = 2
        command.plan.delayMs = Consortium.minuteMs
        try act(home, .people, 3, command, by: house.nurse)
        let key = try Signer(using: &random).key.publicKey()
        command.addKey.person = house.nurse.id.bytes.field
        command.addKey.key = key.wire
        try act(home, .people, 3, command, by: house.administrator)
        command.revokeKey.person = house.nurse.id.bytes.field
        command.revokeKey.key = key.id.bytes.field
        try act(home, .people, 3, command, by: house.nurse)
    }

    /// The other member becomes the authority for specialties, and vouches for somebody here.
    private mutating func vouch(_ home: Int) throws {
        let house = houses[home]
        let other = houses[1 - home]
        var command = WirePeopleCommand()
        command.authorities.attribute = "specialty"
        command.authorities.members = [other.member.bytes.field]
        try act(home, .people, 4, command, by: house.administrator, other.administrator)
        command.grantAttribute.person = house.nurse.id.bytes.field
        command.grantAttribute.name = "specialty"
        command.grantAttribute.value = "cardiology"
        try act(1 - home, .people, 4, command, by: other.administrator)
    }

    /// Records that go from hand to hand, up to the other member, and their next versions.
    private mutating func write(_ home: Int, _ round: Int) throws {
        let house = houses[home]
        let other = houses[1 - home]
        let hands = [house.doctorByP256, house.nurseByMLDSA, other.doctorByP256, other.nurse]
        for number in 0..<4 {
            let record = Identifier(using: &random)
            for previous in 0...1 as ClosedRange<UInt32> {
                let commitment = Commitment(value: Digest.sha256(record.bytes))
                var writes = [
                    RecordsCommand.Write(record: record, previous: previous, commitment: commitment)
                ]
                if number == 3 {
                    writes.append(
                        .init(
                            record: Identifier(using: &random), previous: 0, commitment: commitment)
                    )
                }
                var attachment = Attachment()
                attachment.writes = writes.map { _ in
                    .init(locator: Identifier(using: &random), paddedSizeBytes: 4_096)
                }
                // A next version is only written.
                let chain = previous == 0 ? hands.prefix(number + 1) : hands.prefix(1)
                let command = RecordsCommand.bytes(writes)
                try add(home, intent(hands[0], .records, 2, command), attachment) { id in
                    try Consortium.handOvers(id, Array(chain))
                }
            }
        }
    }

    /// The author's stamp, then an offer and its acceptance for each further hand.
    private static func handOvers(_ id: Digest, _ hands: [Signer]) throws -> [EStamp] {
        var stamps = [try EStamp(intent: id, purpose: .author, signingWith: hands[0].key)]
        for (from, to) in zip(hands, hands.dropFirst()) {
            let offer = try EStamp(
                intent: id, purpose: .handOver, after: stamps[stamps.count - 1],
                to: try to.key.publicKey().id, signingWith: from.key)
            stamps += [
                offer, try EStamp(intent: id, purpose: .accept, after: offer, signingWith: to.key),
            ]
        }
        return stamps
    }

    /// Somebody becomes an auditor, or has an attribute, once others agree: two of the own house,
    /// one of the other. One proposal runs out soon, and one is refused.
    private mutating func propose(_ home: Int, _ round: Int) throws {
        let house = houses[home]
        let other = houses[1 - home]
        var command = WirePeopleCommand()
        if round.isMultiple(of: 2) {
            command.grantRole.person = (round == 0 ? house.nurse : house.doctor).id.bytes.field
            command.grantRole.role = "auditor"
        } else {
            command.grantAttribute.person = house.nurse.id.bytes.field
            command.grantAttribute.name = "unit"
            command.grantAttribute.value = "ward-\(round)"
        }
        let waiting = intent(
            house.administrator, .people, 2, Wire.encode(command),
            lastsMs: Consortium.minuteMs * (round == 1 ? 3 : 60))
        let others: [SignaturePolicy] = [
            .person(house.doctor.id), .role(.nurse), .member(other.member),
        ]
        let policy: SignaturePolicy = round == 2 ? .within(600, .and(others)) : .outOf(2, others)
        var propose = WireApprovalsCommand()
        propose.propose.intent = waiting.bytes.field
        propose.propose.policy = policy.wire
        if round == 3 {
            // Together with the first approval.
            try act(
                home, .approvals, 1, propose, by: house.administrator, house.nurseByMLDSA)
        } else {
            try act(home, .approvals, 1, propose, by: house.administrator)
        }
        let id = Intent.id(of: waiting.bytes).bytes.field
        var approve = WireApprovalsCommand()
        approve.approve.intent = id
        var refuse = WireApprovalsCommand()
        refuse.refuse.intent = id
        refuse.refuse.reason = "not-needed"
        try act(home, .approvals, 1, approve, by: house.doctorByP256)
        try act(home, .approvals, 1, round == 2 ? refuse : approve, by: house.nurseByMLDSA)
        try act(1 - home, .approvals, 1, approve, by: other.administrator)
    }

    /// One contract stands still for a while, by both members' will; what it is asked meanwhile is
    /// refused.
    private mutating func pause(_ home: Int) throws {
        let house = houses[home]
        let other = houses[1 - home]
        var pause = WireMembersCommand()
        pause.pause.contract = "people"
        var resume = WireMembersCommand()
        resume.resume.contract = "people"
        var grant = WirePeopleCommand()
        grant.grantRole.person = house.doctor.id.bytes.field
        grant.grantRole.role = "nurse"
        try act(home, .members, 2, pause, by: house.administrator, other.administrator)
        try act(home, .people, 2, grant, by: house.administrator)
        try act(home, .members, 2, resume, by: house.administrator, other.administrator)
    }
}
