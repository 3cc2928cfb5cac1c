import LedgerCore
import SQLite

/// All of a resource that its keys in the postings follow from.
struct KeyedResource {
    let id: Int64
    let record: Identifier
    let type: Int64
    /// `nil` if it is the record id.
    let chosenFHIRId: String?
    var subject: Identifier?
    var isDeleted: Bool
    /// The bytes of `PackedEntries`.
    var entries: [UInt8]

    /// - Parameter noteSystem: called with the type, parameter and system of each token.
    func addKeys(to keys: KeyList, noteSystem: (SIMD3<Int64>) throws -> Void = { _ in }) throws {
        func add(_ key: consuming PostingKey) { keys.append(key.resource(id)) }
        add(PostingKey.record(record).name(type))
        if let chosenFHIRId { add(.fhirId(chosenFHIRId, type: type)) }
        if let subject { add(PostingKey.subject(subject).name(type).name(isDeleted ? 1 : 0)) }
        try PackedView.forEach(in: entries, of: id) { entry in
            let parameter = entry.parameter
            switch entry.value {
            case .token(let system, let code):
                try noteSystem(SIMD3(type, parameter, system))
                add(PostingKey(.token).name(type).name(parameter).name(system).text(code))
            case .string(let value):
                let folded = IndexText.fold(String(decoding: value, as: UTF8.self))
                add(PostingKey(.string, type, parameter).text(folded.utf8))
            case .date(let low, let high, _):
                add(PostingKey(.low).name(type).name(parameter).number(low).name(high &- low))
                add(PostingKey(.high).name(type).name(parameter).number(high).name(high &- low))
            case .reference(let targetType, let target):
                add(PostingKey.references(parameter, to: target).name(type).name(targetType))
            case .text, .group: break
            }
        }
    }
}

extension KeyedResource {
    /// Reads a row of `Candidate.select`.
    init(_ row: Row) throws {
        id = row.integer(IndexRow.idColumn)
        guard let record = row.identifier(1) else {
            throw IndexError.malformed(table: "resources", row: id)
        }
        self.record = record
        type = row.integer(IndexRow.typeColumn)
        chosenFHIRId = row.chosenFHIRId
        subject = row.identifier(8)
        isDeleted = row.integer(5) != 0
        entries = try row.packedEntries(IndexRow.entriesColumn)
    }
}
