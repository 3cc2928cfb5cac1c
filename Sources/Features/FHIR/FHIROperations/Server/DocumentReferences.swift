import CairnKit

extension OperationHandler {
    /// US Core's `DocumentReference/$docref`, for stored documents.
    func documentReferences(_ input: OperationInput) async throws -> [UInt8] {
        try input.allow(["patient", "start", "end", "on-demand"], repeated: ["type", "profile"])
        guard let patient = try input.text("patient") else {
            throw NodeError(.badRequest, "$docref requires the parameter patient")
        }
        // US Core answers with an empty Bundle where a server cannot make the document.
        let isStored = try input.flag("on-demand") != true && input.texts("profile").isEmpty
        let unsupported = Issue(
            .notSupported, severity: .warning,
            "This node makes no document on demand or by profile; use Patient/ID/$summary")
        let reader = try reader
        let period = try CarePeriod(input)
        let types = try Self.types(input)
        let pairs =
            [("patient", patient), ("status", "current")]
            + (types.isEmpty ? [] : [("type", types.joined(separator: ","))])
        let search = try reader.records.index.parsing {
            try SearchQuery(
                type: "DocumentReference", parameters: pairs, base: call.serverBase, known: $0)
        }
        let found = try await reader.list(matching: search)
        let documents = try await reader.opening(isStored ? found : []) { stored in
            try DatedDocument(stored)
        }
        var seen = Set<[String]>()
        let chosen = documents.sorted {
            ($0.latestMs, $0.row.lastUpdatedMs) > ($1.latestMs, $1.row.lastUpdatedMs)
        }.filter {
            period.isUnbounded
                ? seen.insert($0.type).inserted
                : $0.care.lowMs <= period.toMs && period.fromMs <= $0.care.highMs
        }
        var set = RecordSet()
        try await set.append(chosen.map(\.row), reader)
        return try await set.searchset(
            base: call.fhirBase, total: chosen.count,
            own: SearchLinks(
                base: "\(call.fhirBase)/DocumentReference/$docref", query: call.query ?? ""
            ).own,
            missing: reader.missing.members(of: reader.people(in: search)),
            warnings: reader.prepare([search]) + (isStored ? [] : [unsupported]), reader)
    }

    /// As search tokens. Versions of US Core send a Coding or a CodeableConcept.
    private static func types(_ input: OperationInput) throws -> [String] {
        if let tokens = try? input.texts("type") { return tokens }
        return try input.structures("type").flatMap {
            $0["coding"] == nil ? [$0] : $0.items("coding")
        }.map {
            guard let code = $0["code"]?.string else {
                throw OperationInput.malformed("type", expected: "a Coding with a code")
            }
            return ($0.strings("system") + [code]).joined(separator: "|")
        }
    }
}

private struct DatedDocument {
    let row: VersionRow
    let type: [String]
    /// The care that it describes, or else its own date.
    let care: (lowMs: Int64, highMs: Int64)

    var latestMs: Int64 { care.highMs == .max ? care.lowMs : care.highMs }

    init(_ stored: StoredVersion) throws {
        let json = try stored.parsed()
        let period = json["context"]?.period("period")
        let dateMs = json["date"]?.string.flatMap(FHIRTime.range)?.lowMs ?? stored.row.lastUpdatedMs
        row = stored.row
        type =
            json.codes("type").isEmpty ? [json["type"]?.concept ?? ""] : json.codes("type").sorted()
        care = (
            period?.startMs ?? period?.endMs ?? dateMs,
            period?.endMs ?? (period?.startMs == nil ? dateMs : .max)
        )
    }
}
