import Identity
package import LedgerCore
package import NodeSupport

/// An addendum is an import's Provenance that adds files to a large record, such as a study,
/// without a new version of it. Writing one takes the right to change that record, and its files
/// are read through that record.
extension Records {
    fileprivate static let addendumPrefix = importPrefix + "add-"

    /// The id of a new addendum to a record.
    package static func addendumID(to record: Identifier) -> String {
        "\(addendumPrefix)\(record)-\(String(UInt64.random(in: 0 ... .max), radix: 16))"
    }

    /// Refuses an addendum to a record that its author may not change.
    func checkAddendum(_ write: PlannedWrite, _ planner: Planner) throws {
        guard write.sidecar.type == "Provenance", let record = write.row.addendumTo,
            let row = try index.current(record: record),
            try planner.request.reader?.hides(row, for: .update) == true
        else { return }
        throw NodeError(
            .forbidden, "you may not write a Provenance with this id",
            hint: "let the server choose an id: POST it")
    }
}

extension VersionRow {
    /// The record to which it is an addendum.
    package var addendumTo: Identifier? {
        guard type == "Provenance", fhirID.hasPrefix(Records.addendumPrefix) else { return nil }
        let rest = fhirID.dropFirst(Records.addendumPrefix.count)
        return Identifier(hex: String(rest.prefix { $0 != "-" }))
    }
}

/// A service that merges addenda into their ImagingStudies in the background.
package protocol AddendumMerger: Sendable {
    /// Returns once those that were acknowledged are merged, or cannot be at the moment.
    func mergeNow() async throws
}

extension FeatureServices {
    /// Lets a read or search of a type see all that was acknowledged.
    package func awaitAddenda(to type: String) async throws {
        guard type == "ImagingStudy" else { return }
        for merger in all((any AddendumMerger).self) { try await merger.mergeNow() }
    }
}
