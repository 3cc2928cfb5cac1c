import ClientKit
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import TestSupport
import Testing

/// A node whose people come, change and leave at random, and sign records in between.
final class PeopleStory {
    /// A person with one of their keys.
    struct Signer {
        let person: Identifier
        let key: SigningKey
    }

    /// A signed record, and its author's roles at the time.
    struct Written {
        let record: Identifier
        let author: Identifier
        let roles: [String]
    }

    let node: TestNode
    private let clock = HandClock()
    private var random: SeededGenerator
    /// Every key that staff were ever offered, oldest first.
    private(set) var keys: [Signer]
    /// Patients sign no record, and no change to anybody else.
    private(set) var patients: [Identifier] = []
    private(set) var written: [Written] = []
    /// The intents of each person's accepted revocations.
    private(set) var revocations: [Identifier: [[UInt8]]] = [:]

    private static let hourMs: Int64 = 3_600_000

    init(_ path: String, random: SeededGenerator) async throws {
        node = try await TestNode(path, clock: { [clock] in clock.now() })
        self.random = random
        let wallet = try node.wallet()
        keys = [Signer(person: wallet.person, key: wallet.defaultKey.signingKey)]
    }

    /// Tries one random change. The ledger may refuse it.
    func step() async throws {
        let one = try pick(from: signers())
        let person = try pick(from: keys).person
        let role = try pick(from: [Role.administrator, .administrator, .nurse]).rawValue
        let administrator = try signers(holding: .administrator).randomElement(using: &random)
        let chief = administrator ?? one
        switch Int.random(in: 0..<14, using: &random) {
        case 0, 1: try await enrol([role, Role.practitioner.rawValue], by: chief)
        case 2: try await enrolPatients(3, by: chief)
        case 3: try await decide(.grantRole(person: person, role: role), by: [chief])
        case 4: try await decide(.revokeRole(person: person, role: role), by: [chief])
        case 5: try await decide(.addKey(person: person, key: newKey(of: person)), by: [chief])
        case 6:
            let key = try newKey(of: one.person)
            try await decide(.addKey(person: one.person, key: key), by: [one, chief])
        case 7:
            let revocation = PeopleCommand.revokeKey(
                person: one.person, key: try one.key.publicKey().id)
            try await decide(revocation, by: [pick(from: [one, chief])])
        case 8:
            let plan = PeopleCommand.planRecovery(
                person: one.person, trustees: [person], members: [], needed: 1,
                delayMs: UInt64(Self.hourMs))
            try await decide(plan, by: [one])
        case 9, 10: try await recover(person, by: [chief, one])
        case 11: try await decide(.leave(person: person, reason: "left"), by: [chief])
        default: clock.pass(try pick(from: [2, 96]) * Self.hourMs)
        }
    }

    /// Enrols a member of staff.
    func enrol(_ roles: [String], by administrator: Signer) async throws {
        let person = Identifier(using: &random)
        let enrolment = PeopleCommand.enrol(
            person: person, member: member, keys: [try newKey(of: person)], roles: roles)
        try await decide(enrolment, by: [administrator])
    }

    /// Enrols patients in few blocks.
    func enrolPatients(_ count: Int, by administrator: Signer) async throws {
        let people = (0..<count).map { _ in Identifier(using: &random) }
        let items = try people.map { person in
            let enrolment = PeopleCommand.enrol(
                person: person, member: member,
                keys: [try WalletKey.generate().signingKey.publicKey()], roles: ["patient"])
            return try item(intent("people", enrolment.bytes, by: administrator), [administrator])
        }
        for (person, result) in zip(people, await node.node.submit(items, caller: node.caller))
        where try result.get().receipt.refused == nil {
            patients.append(person)
        }
    }

    /// Has somebody sign a record with their own key; by default, anybody who can sign.
    func write(as signer: Signer? = nil) async throws {
        let author = try signer ?? pick(from: signers())
        let roles = try node.node.reader.state.person(author.person)?.roles ?? []
        let content = SubmittedContent(
            content: [1, 2, 3], secret: .sha256(random.bytes(32)), isSealed: true, mediaType: "")
        let write = RecordsCommand.Write(
            record: Identifier(using: &random), previous: 0,
            commitment: Commitment(content: content.content, secret: content.secret))
        let intent = intent("records", RecordsCommand.bytes([write]), by: author)
        guard await isAccepted(try item(intent, [author], contents: [content])) else { return }
        written.append(Written(record: write.record, author: author.person, roles: roles))
    }

    private var member: Identifier { node.node.identity.member }

    private func pick<Value>(from values: [Value]) throws -> Value {
        try required(values.randomElement(using: &random))
    }

    private func newKey(of person: Identifier) throws -> PublicKey {
        let key = WalletKey.generate().signingKey
        keys.append(Signer(person: person, key: key))
        return try key.publicKey()
    }

    /// The keys that are on the ledger and not revoked. Some may not be valid yet.
    private func signers(holding role: Role? = nil) throws -> [Signer] {
        let state = node.node.reader.state
        return try keys.filter { signer in
            let roles = try state.person(signer.person)?.roles ?? []
            return try state.keyState(signer.key.publicKey().id)?.revoked == false
                && role.map { roles.contains($0.rawValue) } != false
        }
    }

    /// Recovers a key through the person's trustee, or else has two of the staff restore access.
    private func recover(_ person: Identifier, by staff: [Signer]) async throws {
        let plan = try node.node.reader.state.person(person)?.recovery(atMs: clock.now())
        let trustee = try signers().first { plan?.trustees.contains($0.person.bytes.field) == true }
        try await decide(
            .recover(person: person, key: newKey(of: person)), by: trustee.map { [$0] } ?? staff)
    }

    /// Submits a command with all signatures, or as a proposal that the others approve in turn.
    private func decide(_ command: PeopleCommand, by signers: [Signer]) async throws {
        let intent = intent("people", command.bytes, by: signers[0])
        guard Bool.random(using: &random) else {
            if await isAccepted(try item(intent, signers)),
                let revocation = Revocation(contract: "people", command: command.bytes)
            {
                revocations[revocation.person, default: []].append(intent)
            }
            return
        }
        for (place, signer) in signers.enumerated() {
            let vote = place == 0 ? Act.propose(intent) : Act.approve(Intent.id(of: intent))
            _ = await isAccepted(try item(self.intent("approvals", vote, by: signer), [signer]))
            if place == 0 { try await enrolPatients(1, by: signer) }
        }
    }

    private func intent(_ contract: String, _ command: [UInt8], by author: Signer) -> [UInt8] {
        Intent(
            network: node.node.identity.genesis.digest, channel: CairnNode.channel,
            author: author.person, notBeforeMs: clock.now() - 30_000,
            notAfterMs: clock.now() + 300_000, nonce: Identifier(using: &random),
            contract: contract, contractVersion: contract == "people" ? 5 : 1, command: command
        ).bytes
    }

    /// The first signer is the author.
    private func item(
        _ intent: [UInt8], _ signers: [Signer], contents: [SubmittedContent] = []
    ) throws -> SubmittedItem {
        let stamps = try signers.enumerated().map { place, signer in
            try EStamp(
                intent: Intent.id(of: intent), purpose: place == 0 ? .author : .approve,
                signingWith: signer.key)
        }
        return SubmittedItem(
            intentBytes: intent, stamps: stamps, contents: contents, idempotencyKey: nil)
    }

    private func isAccepted(_ item: SubmittedItem) async -> Bool {
        let result = await node.node.submit([item], caller: node.caller)[0]
        return (try? result.get()).map { $0.receipt.refused == nil } ?? false
    }
}
