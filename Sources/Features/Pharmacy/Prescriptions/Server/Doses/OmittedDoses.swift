package import CairnKit

/// The doses of one prescription that were omitted during a stay, and that nobody has resolved.
package struct OmittedDoses: Sendable {
    /// What a doctor has decided on a prescription's omitted doses.
    struct Decision: Sendable {
        /// It covers those up to this time.
        let untilMs: Int64
        let found: FoundRecord
        /// `nil` for a reader who may not read it.
        var text: String?
    }

    /// The identifier system of a DetectedIssue that holds a doctor's decision on some.
    private static let system = "urn:cairn:omitted-doses"
    /// A decision covers no dose to come, but a workstation's clock may be this far ahead.
    private static let aheadMs = Duration.minutes(15).signedMs

    package let order: MedicationEntry
    /// The oldest first, and never empty.
    package let timesMs: [Int64]

    /// As far as a reader may read them.
    ///
    /// - Parameter patient: the record of the Patient.
    /// - Returns: `hasHidden` if the reader may not read all prescriptions and doses.
    package static func all(
        during stay: StoredVersion, of patient: Identifier, _ reader: RecordReader
    ) async throws -> (doses: [OmittedDoses], hasHidden: Bool) {
        let round = try await PatientRound(of: patient, stay: stay, reader.forRound())
        return (round.lines.compactMap(\.omission), round.hasHidden)
    }

    /// One for each prescription, from those of several stays. The oldest come first.
    package static func merging(_ all: [OmittedDoses]) -> [OmittedDoses] {
        Dictionary(grouping: all) { $0.order.stored.row.record }.values.map { same in
            OmittedDoses(order: same[0].order, timesMs: Set(same.flatMap(\.timesMs)).sorted())
        }.sorted { ($0.timesMs[0], $0.order.title) < ($1.timesMs[0], $1.order.title) }
    }

    /// "2 doses omitted", in the current language.
    package var summary: String {
        let count = timesMs.count
        return localized("\(count) dose omitted", plural: "\(count) doses omitted", count: count)
    }

    /// The same with the time of the first and the last.
    package var detail: String {
        let ends = Set([timesMs.first, timesMs.last].compactMap(\.self)).sorted()
        return Local.joined([summary, ends.map { Local.minute($0) }.joined(separator: " – ")])
    }

    /// The medicine with `detail`.
    package var text: String { "\(order.title): \(detail)" }

    /// The transaction entry that resolves those up to a time; `nil` if there are none.
    package func deciding(
        _ decision: String, upToMs: Int64, patient: JSONObject, by author: JSONObject, nowMs: Int64
    ) -> JSONObject? {
        let covered = OmittedDoses(order: order, timesMs: timesMs.filter { $0 <= upToMs })
        guard let firstMs = covered.timesMs.first, let lastMs = covered.timesMs.last else {
            return nil
        }
        let row = order.stored.row
        let period = JSONObject(["start": Instant.format(firstMs), "end": Instant.format(lastMs)])
        let mitigation = JSONObject([
            "action": JSONObject(["text": decision]), "date": Instant.format(nowMs),
            "author": author,
        ])
        return .creating(
            AlertOverride.type,
            JSONObject([
                "meta": AlertOverride.meta(order.stored.sidecar.sensitivity.codes),
                "identifier": [JSONObject.identifier(Self.system, "\(row.record)")],
                "status": "final", "code": JSONObject(["text": "Omitted dose"]),
                "patient": patient, "identifiedPeriod": period,
                "implicated": [JSONObject.reference(row.reference)],
                "detail": inEnglish { covered.detail }, "mitigation": [mitigation],
            ]))
    }

    /// The decision that reaches furthest. It stands when its author has left.
    static func decision(on order: VersionRow, _ access: AccessControl) async throws -> Decision? {
        let key = TokenMatch.exact(system: system, code: "\(order.record)")
        let found = try access.records.index.matching(
            AlertOverride.type, [.token(parameter: "identifier", anyOf: [key]), CopyMark.absent])
        var decisions = [Decision]()
        for stored in try await access.records.open(found.map(\.row), for: .rule) {
            let issue = try stored.parsed()
            let author = try PeopleDirectory(state: access.state).person(stored.sidecar.author)
            guard let roles = author?.knownRoles, roles.isEmpty || roles.contains(.practitioner),
                issue["status"]?.string == "final",
                let endMs = issue.period("identifiedPeriod")?.endMs,
                let record = found.first(where: { $0.row.record == stored.row.record })
            else { continue }
            decisions.append(
                Decision(
                    untilMs: min(endMs, stored.row.lastUpdatedMs + aheadMs), found: record,
                    text: issue["mitigation"]?.first?["action"]?.concept))
        }
        return decisions.max { $0.untilMs < $1.untilMs }
    }
}
