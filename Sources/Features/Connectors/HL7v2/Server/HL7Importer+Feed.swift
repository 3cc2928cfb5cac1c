import CairnKit
import HL7v2Parser

extension HL7Importer: FeedImporter {
    /// A patient's latest imports that are searched for a reused control id.
    private static let recentMax = 64
    private static let system = "urn:cairn:import"
    private static let resend = "resend"

    /// A control id marks a resend only until the sender uses it for another message.
    func key(
        ofRepeat input: ImportInput, first: VersionRow, _ patient: VersionRow,
        _ reader: RecordReader
    ) async throws -> String? {
        // Parse without the interface's charset, because the stored messages are parsed that way
        // too.
        guard let message = try? HL7Message(parsing: input.bytes),
            let first = try await MessageArchive(reader).message(of: first)
        else { return nil }
        let content = message.content
        let nowMs = sentMs(message)
        guard sentMs(first) < nowMs else { return nil }
        let between = try await MessageArchive(reader).messages(
            about: patient, atMost: Self.recentMax
        ).filter {
            $0.sender == message.sender && $0.header[10].text == message.header[10].text
                && (sentMs(first)...nowMs).contains(sentMs($0))
        }
        guard let last = between.sorted(by: { sentMs($0) < sentMs($1) }).last,
            last.content != content
        else { return nil }
        return "\(Digest.sha256(content)) \(nowMs)"
    }

    /// The note's id holds the first Provenance and MSH-7, so that it never has to be opened.
    func noteResend(
        _ input: ImportInput, of first: FoundRecord, _ patient: VersionRow, _ reader: RecordReader
    ) async throws {
        guard let message = try? HL7Message(parsing: input.bytes),
            let stored = try await MessageArchive(reader).message(of: first.row),
            sentMs(stored) < sentMs(message)
        else { return }
        let id = "\(Self.resend).\(first.row.record).\(sentMs(message))"
        guard try reader.records.index.current(type: "Provenance", fhirID: id) == nil else {
            return
        }
        let members = reader.records.provenance(
            of: [patient.reference], .concept(Self.system, Self.resend, "Resent HL7 v2 message"),
            by: reader.caller.person, entities: [])
        var note = JSONObject(copying: try members.parsed(), without: ["meta"])
        let labels = JSONObject.labels(Set(first.data.sensitivity.codes))
        note.add(
            "meta",
            JSONObject(["security": labels, "tag": [JSONObject.coding(Self.system, Self.resend)]]))
        _ = try await reader.commit([.putting("Provenance", id: id, note)])
    }

    func requireNoResend(
        after input: ImportInput, changing references: Set<String>, _ patient: VersionRow,
        _ reader: RecordReader
    ) async throws {
        let clauses: [IndexClause] = [
            .subject(anyOf: try Reconciliation(reader, patient: patient).subjects),
            .token(parameter: "_tag", anyOf: [.exact(system: Self.system, code: Self.resend)]),
        ]
        let query = IndexQuery(
            type: "Provenance", clauses: clauses, sort: .lastUpdatedDescending,
            limit: Self.recentMax)
        let notes = try reader.records.index.rows(query, in: .whole)
        guard !notes.isEmpty, let message = try? HL7Message(parsing: input.bytes) else { return }
        for parts in notes.map({ $0.row.fhirID.split(separator: ".") }) where parts.count == 3 {
            guard let resentMs = Int64(parts[2]), sentMs(message) < resentMs,
                let record = Identifier(hex: String(parts[1])),
                let row = try reader.records.index.current(record: record),
                let first = try await MessageArchive(reader).message(of: row),
                sentMs(first) < sentMs(message),
                first.sender == message.sender, first.header[10].text == message.header[10].text,
                try reader.records.index.references("target", of: record).contains(where: {
                    references.contains("\($0.type)/\($0.id)")
                })
            else { continue }
            throw Unmappable(
                "An earlier message with this control id (MSH-10) was sent again after this one. "
                    + "Ask the sender which is right, then replay or discard this one.")
        }
    }

    private func sentMs(_ message: HL7Message) -> Int64 {
        message.rangeMs(of: message.header[7]) { _ in 0 }?.lowerBound ?? 0
    }

    func codings(in input: ImportInput) -> [(system: String, code: String)] {
        (try? HL7Message(parsing: input.bytes))?.codings(tables) ?? []
    }
}
