import BridgesContract
import CairnKit
import Channels
import ChannelsContract
import FoundationEssentials

/// Proves records to a network that follows this one's validators, so it needs no membership: a
/// final header, each record's state entry, the intent that it names, and the commitment's opening.
struct RecordProofs: Codable, Sendable {
    struct Opening: Codable {
        let record: Identifier
        let entry: Data
        let secret: Digest
        var content: Data
    }

    /// In base64, they fit one call and its time.
    static let countMax = 256
    static let bytesMax = 1_300_000
    /// How long a request waits for a final checkpoint. Newer records stay unproven.
    private static let patience = Duration.seconds(2)

    private let head: Data
    private var intents: Set<Data> = []
    var openings: [Opening] = []
    /// How many of the requested records it has dealt with, some perhaps without an opening.
    private(set) var count = 0

    /// - Parameter mayOpen: whether a record's original content, or its intent, may be disclosed.
    init(of rows: [VersionRow], at node: CairnNode, mayOpen: ([UInt8]) -> Bool) async throws {
        let main = node.main
        let records = node.records
        let current = try? await withTimeout(Self.patience) {
            let final = try await main.currentFinalHead()
            return (final.wire, final.height)
        }
        let older = { try main.finality.final().map(main.finalHead).map { ($0.wire, $0.height) } }
        guard let (header, height) = try current ?? older() else {
            throw NodeError(.unavailable, "the network has no final checkpoint")
        }
        head = Data(Wire.encode(header))
        var room = Self.bytesMax - head.count
        var known: [Digest: Data] = [:]
        let entries = try records.state.proofs(of: rows.map { .record($0.record) }, at: height)
        for (row, entry) in zip(rows, entries) {
            count += 1
            guard entry.present else { continue }
            let state = try Wire.entry(WireRecordState.self, from: [UInt8](entry.value))
            guard state.version == row.version, let id = Digest(state.transaction),
                let intent = try known[id]
                    ?? records.reader.accepted(id).map({ Data($0.transaction.intentBytes) })
            else { continue }
            let opened = try await records.vault.open(row.locator)
            guard mayOpen(opened.content), mayOpen([UInt8](intent)) else { continue }
            let path = Data(Wire.encode(entry))
            room -= path.count + opened.content.count + (known[id] == nil ? intent.count : 0)
            guard room >= 0 else {
                if !openings.isEmpty { count -= 1 }
                break
            }
            known[id] = intent
            openings.append(
                Opening(
                    record: row.record, entry: path, secret: opened.secret,
                    content: Data(opened.content)))
        }
        intents = Set(known.values)
    }

    /// Each opened record's version and content.
    ///
    /// - Throws: unless the bridge's validators confirm all of them as this custodian's.
    func verified(by bridge: WireBridgeState, custodian: Identifier) throws
        -> [Identifier: (version: UInt32, content: [UInt8])]
    {
        let header = try Wire.decode(
            WireFinalHeader.self, from: [UInt8](head), what: "header", limitBytes: Self.bytesMax)
        let final = try bridge.remote.validators.verify(
            header, network: bridge.id, channel: Execution.main)
        let paths = try openings.map {
            try Wire.decode(
                WireProvenState.self, from: [UInt8]($0.entry), what: "entry",
                limitBytes: Self.bytesMax)
        }
        let entries = try ProvenEntries(paths, root: final.root, height: final.height)
        var writes: [Digest?: [RecordsCommand.Write]] = [:]
        for intent in try intents.map({ try ReceivedIntent(bytes: [UInt8]($0)) }) {
            writes[intent.id] = try RecordsCommand.writes(intent.intent.command)
        }
        return try openings.reduce(into: [:]) { proven, opening in
            let content = [UInt8](opening.content)
            guard let state = try entries.value(.record(opening.record), as: WireRecordState.self),
                Identifier(state.custodian) == custodian, state.erasure.isEmpty,
                let write = writes[Digest(state.transaction)]?.dropFirst(Int(state.write)).first,
                write.record == opening.record,
                write.commitment.opens(
                    content, secret: opening.secret, elements: { ElementLines.visit(content, $0) })
            else { throw Refusal(.proofInvalid) }
            proven[opening.record] = (state.version, content)
        }
    }
}
