import AccessAudit
package import AccessPolicy
package import FHIR
import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

extension Measurement {
    /// The values of some of a chart's Observations. A susceptibility is named after its organism
    /// also if that is not among them, provided that the reader may see it.
    package static func all(
        in versions: [StoredVersion], _ reader: RecordReader,
        _ interpret: (JSONView) -> Interpretation
    ) async throws -> (values: [Measurement], unread: Int) {
        let cultures = Cultures(reader.access.services)
        let resources = try versions.map { try $0.parsed() }
        let rows = try cultures.sources(of: Array(zip(versions.map(\.row), resources)), reader)
        let (sources, unread) = try await reader.readable(rows)
        let others = try sources.map { ($0.row.reference, try $0.parsed()) }
            .filter { !$0.1.isEnteredInError }
        let named = zip(versions.map(\.row.reference), resources) + others
        let parents = cultures.organisms(among: named.map { (key: $0.0, value: $0.1) })
        return (all(in: zip(versions, resources), parents: parents, interpret), unread)
    }
}

extension Cultures {
    /// The other Observations that `organisms(among:)` needs for some results, audited as read.
    fileprivate func sources(of results: [(VersionRow, JSONView)], _ reader: RecordReader) throws
        -> [VersionRow]
    {
        var all = [FoundRecord]()
        var isolates = Set<Isolate>()
        for (row, resource) in results where Self.isSusceptibility(resource) {
            guard let test = try reader.records.index.found(record: row.record) else { continue }
            // A panel may stand between a susceptibility and its organism.
            let parents = try reader.parents(of: test)
            all += try parents + parents.flatMap(reader.parents)
            if let isolate = isolate(of: resource), isolates.insert(isolate).inserted {
                all += try reader.results(takenWith: test)
            }
        }
        var seen = Set(results.map(\.0.record))
        return try all.filter {
            try seen.insert($0.row.record).inserted && reader.authorize(.opening, $0)
        }.map(\.row)
    }
}

extension RecordReader {
    /// The patient's visible Observations that one derives from or is a member of.
    fileprivate func parents(of result: FoundRecord) throws -> [FoundRecord] {
        let row = result.row
        let sources = try records.index.references("derived-from", of: row.record)
            .filter { $0.type == row.type }.map(\.id)
        let panels = try records.index.ask {
            try $0.resources(naming: row.fhirID, type: row.type, parameter: "has-member")
        }.map(\.fhirId)
        return try (sources + panels).compactMap { try referenced(type: row.type, id: $0) }
            .filter { $0.data.subject == result.data.subject }
    }

    /// The patient's visible Observations that have the same date as one.
    fileprivate func results(takenWith result: FoundRecord) throws -> [FoundRecord] {
        guard let subject = result.data.subject else { return [] }
        let ms = result.data.dataMs
        let dated = IndexClause.date(
            parameter: "date", anyOf: [DateMatch(.approximately, lowMs: ms, highMs: ms)])
        let isDated = try records.index.ask { try $0.holds([dated], for: result.row.record) }
        let time = isDated ? dated : .missing(parameter: "date", true)
        return try find(result.row.type, [.subject(anyOf: [subject]), time], limit: .max)
            .filter { !isDated || $0.data.dataMs == ms }
    }
}
