import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import Crypto
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import struct LedgerCore.Digest

/// A person of a member with a key and a role of their own.
struct Speaking: Sendable {
    let party: SharingParty
    let person: Identifier
    private let key: SigningKey

    /// Enrols them.
    init(_ roles: Role..., at party: SharingParty) async throws {
        self.party = party
        var random = SystemRandomNumberGenerator()
        person = Identifier(using: &random)
        key = SigningKey.p256(P256.Signing.PrivateKey())
        let enrolment = PeopleCommand.enrol(
            person: person, member: party.member, keys: [try key.publicKey()],
            roles: roles.map(\.rawValue).sorted())
        _ = try await party.stamp("people", enrolment.bytes)
    }

    /// The same person, after a restart of the node.
    init(_ other: Speaking, at party: SharingParty) {
        self.party = party
        person = other.person
        key = other.key
    }

    /// By which a resource says that it is this person.
    var identifier: String {
        #","identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
    }

    /// As requests of theirs come in.
    var caller: Caller {
        get throws {
            let known = try required(party.node.people.person(person))
            return Caller(
                person: person, member: party.member, roles: known.knownRoles, tier: .ownKey,
                key: nil, evidence: .zero)
        }
    }

    /// Stamps an act, also by a witness, and hands it in; gives the transaction's id.
    func give(_ act: ConsentContractCommand, witness: Speaking? = nil) async throws -> Digest {
        try await stamp("basis", act.bytes, witness: witness)
    }

    /// The same with a command of any contract.
    @discardableResult
    func stamp(
        _ contract: String, _ command: [UInt8], version: UInt32 = 1, witness: Speaking? = nil,
        nowMs now: UInt64 = TestNode.clock()
    ) async throws -> Digest {
        var random = SystemRandomNumberGenerator()
        let intent = Intent(
            network: party.node.identity.genesis.digest, channel: CairnNode.channel,
            author: person, notBeforeMs: now - 30_000, notAfterMs: now + 120_000,
            nonce: Identifier(using: &random), contract: contract, contractVersion: version,
            command: command
        ).bytes
        let id = Intent.id(of: intent)
        var stamps = [try EStamp(intent: id, purpose: .author, signingWith: key)]
        if let witness {
            stamps.append(try EStamp(intent: id, purpose: .approve, signingWith: witness.key))
        }
        let caller = Caller(
            person: person, member: party.member, roles: [], tier: .ownKey, key: nil,
            evidence: .zero)
        let item = SubmittedItem(
            intentBytes: intent, stamps: stamps, contents: [], idempotencyKey: nil)
        let reader = try party.node.access.reader(
            AccessRequest(caller, purpose: .patrqt, workstation: "test"),
            party.node.access.trail(), party.records)
        let outcome = try await party.node.submit([item], caller: caller, reader: reader)[0].get()
        if let reason = outcome.receipt.refused { throw SharingParty.Refused(reason: reason) }
        return id
    }
}
