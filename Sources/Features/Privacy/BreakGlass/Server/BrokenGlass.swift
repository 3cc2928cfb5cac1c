package import CairnKit
import FoundationEssentials

/// An emergency: who opened whose records, and why.
///
/// The intent that says it on the ledger follows from it alone. So it has one id, whenever it gets
/// there and whoever makes the intent.
package struct BrokenGlass: Sendable {
    let journalled: WireJournalledGlass
    package let terms: WireShareTerms
    /// Under the key that the node had when it happened.
    let signed: WireSignedGlass
    /// The transaction's, and the share's where another member is asked.
    package let id: Digest
    let person: Identifier
    /// How the person proved who they were; known where the glass was broken.
    private(set) var evidence = Digest.zero
    private(set) var tier: UInt32 = 0

    /// Blocks may have times that lie so far behind this node's clock.
    private static let beforeMs = Duration.minutes(1).ms
    /// Terms, and what a node says of an event.
    static let bytesMax = 4_096

    /// A new one, signed by the node where it happened.
    init(
        _ event: WireBreakGlass, _ wanted: WireWantedPatient, choosing patient: Identifier? = nil,
        by person: Identifier, evidence: Digest, tier: UInt32, at identity: NodeIdentity,
        _ engine: LedgerEngine
    ) throws {
        var terms = WireShareTerms()
        terms.secret = SymmetricKey(size: .bits256).withUnsafeBytes { Data($0) }
        terms.wanted = wanted
        terms.patient = (patient?.bytes ?? []).field
        terms.speaker = person.bytes.field
        var signed = WireSignedGlass()
        signed.terms = Wire.encode(terms).field
        var journalled = WireJournalledGlass()
        journalled.network = engine.network.bytes.field
        journalled.node = identity.node.bytes.field
        journalled.person = person.bytes.field
        journalled.event = event
        journalled.event.terms = Domain.shareTerms.digest([UInt8](signed.terms)).bytes.field
        journalled.transaction =
            try BrokenGlass.intent(journalled, channel: engine.channel).id.bytes.field
        let bytes = Wire.encode(journalled)
        signed.journalled = bytes.field
        signed.signature = try engine.stampKey.sign(Domain.emergency.prefix + bytes).field
        try self.init(signed)
        self.evidence = evidence
        self.tier = tier
    }

    /// As another member's node is asked now: it may hear of this after the node has another key,
    /// and takes nothing under one that was ended.
    package func asked(signingWith key: SigningKey) throws -> WireSignedGlass {
        var asked = signed
        asked.signature = try key.sign(Domain.emergency.prefix + [UInt8](signed.journalled)).field
        return asked
    }

    /// Reads what a node sent; whether it holds is asked apart.
    package init(_ signed: WireSignedGlass) throws(MalformedBytes) {
        self.signed = signed
        journalled = try Wire.decode(
            WireJournalledGlass.self, from: [UInt8](signed.journalled), what: "emergency",
            limitBytes: BrokenGlass.bytesMax)
        terms = try Wire.decode(
            WireShareTerms.self, from: [UInt8](signed.terms), what: "emergency",
            limitBytes: BrokenGlass.bytesMax)
        id = try Digest(field: journalled.transaction, of: "emergency")
        person = try Identifier(field: journalled.person, of: "emergency")
    }

    var event: WireBreakGlass { journalled.event }
    var custodian: Identifier? { Identifier(event.custodian) }
    package var untilMs: UInt64 { event.atMs + Emergencies.lastsMs }
    /// The Patient that was chosen from several who match.
    var chosen: Identifier? { Identifier(terms.patient) }

    /// Whether another event is of the same emergency; see `EmergencyGroups`.
    func belongs(with other: BrokenGlass) -> Bool {
        person == other.person && event.atMs == other.event.atMs
    }

    // MARK: As the journal has it

    /// Tier (1), evidence (32), a `SignedGlass`.
    var bytes: [UInt8] { [UInt8(clamping: tier)] + evidence.bytes + Wire.encode(signed) }

    init(bytes: [UInt8]) throws {
        guard let tier = bytes.first, let evidence = Digest(bytes.dropFirst().prefix(Digest.size))
        else { throw MalformedBytes("emergency", .badField) }
        try self.init(
            try Wire.decode(
                WireSignedGlass.self, from: Array(bytes.dropFirst(1 + Digest.size)),
                what: "emergency", limitBytes: 3 * BrokenGlass.bytesMax))
        self.evidence = evidence
        self.tier = UInt32(tier)
    }

    // MARK: On the ledger

    private static func intent(
        _ journalled: WireJournalledGlass, channel: String
    ) throws -> ReceivedIntent {
        var command = WireEmergencyCommand()
        command.glass = journalled.event
        let atMs = journalled.event.atMs
        return try ReceivedIntent(
            bytes: Intent(
                network: try Digest(field: journalled.network, of: "emergency"), channel: channel,
                author: try Identifier(field: journalled.person, of: "emergency"),
                notBeforeMs: atMs - min(atMs, beforeMs), notAfterMs: atMs,
                // The terms hold a secret, so that no other event has this one.
                nonce: try Identifier(
                    field: journalled.event.terms.prefix(Identifier.size), of: "emergency"),
                contract: Contracts.Name.emergency.rawValue, contractVersion: Contracts.version,
                command: Wire.encode(command)
            ).bytes)
    }

    /// What this node hands in for the person.
    func transaction(_ engine: LedgerEngine) throws -> UnverifiedTransaction {
        var attachment = Attachment()
        attachment.onBehalf = Attachment.OnBehalf(evidence: evidence, tier: tier)
        let intent = try BrokenGlass.intent(journalled, channel: engine.channel)
        return try UnverifiedTransaction(
            intent,
            stamps: [
                try EStamp(intent: intent.id, purpose: .onBehalf, signingWith: engine.stampKey)
            ],
            attachment: attachment)
    }

    /// Whether a node with one of these keys signed it for this ledger, and everything in it is of
    /// the event that it names.
    func holds(under keys: [ParsedKey], _ engine: LedgerEngine) -> Bool {
        let intent = try? BrokenGlass.intent(journalled, channel: engine.channel)
        guard Digest(journalled.network) == engine.network, event.atMs < UInt64.max / 2,
            Digest(event.terms) == Domain.shareTerms.digest([UInt8](signed.terms)), intent?.id == id
        else { return false }
        let message = Domain.emergency.prefix + [UInt8](signed.journalled)
        let signature = [UInt8](signed.signature)
        return keys.contains { $0.verifies(signature, over: message) }
    }

    // MARK: What it opens

    /// The share that the ledger will have of it.
    func share(with grantee: Identifier, nowMs: UInt64) -> WireShareState {
        var share = WireShareState()
        share.custodian = event.custodian
        share.grantee = grantee.bytes.field
        share.operations = [ShareOperation.read.rawValue]
        share.purpose = PurposeOfUse.etreat.rawValue
        share.sinceMs = nowMs
        share.untilMs = min(event.atMs, nowMs) + Emergencies.lastsMs
        share.terms = event.terms
        share.opener = person.bytes.field
        return share
    }
}
