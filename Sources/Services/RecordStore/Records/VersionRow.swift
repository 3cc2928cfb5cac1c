package import FHIR
package import FHIRSearch
package import LedgerCore
package import SearchIndex

/// One version as the query index knows it.
package struct VersionRow: Hashable, Sendable {
    package let record: Identifier
    package let type: String
    package let fhirID: String
    package let version: UInt32
    package let deleted: Bool
    package let lastUpdatedMs: Int64
    package let locator: Identifier

    package init(
        record: Identifier, type: String, fhirID: String, version: UInt32, deleted: Bool,
        lastUpdatedMs: Int64, locator: Identifier
    ) {
        self.record = record
        self.type = type
        self.fhirID = fhirID
        self.version = version
        self.deleted = deleted
        self.lastUpdatedMs = lastUpdatedMs
        self.locator = locator
    }

    /// `Type/id`.
    package var reference: String { "\(type)/\(fhirID)" }

    /// The version as a weak entity tag, FHIR's form.
    package var etag: String { "W/\"\(version)\"" }
}

/// A version with its search entries, added to the index when its block is published.
package struct IndexedVersion: Sendable {
    package let row: VersionRow
    package let patient: Identifier?
    package let entries: [SearchEntry]
    /// Its input to the access decision.
    package var access: AccessedData
    /// `Sidecar.awaited`.
    let awaited: [String]
    /// The parameters that produced `entries`.
    let parameters: SearchParameters

    /// Reads from content and sidecar what the index holds of a version; also how the index is
    /// rebuilt.
    ///
    /// - Parameter served: the content with the sidecar's edits, if it is parsed already.
    package init(
        sidecar: Sidecar, content: [UInt8], locator: Identifier,
        contributors: [any IndexContributor.Type], parameters: SearchParameters = .standard,
        served: JSONView? = nil
    ) throws {
        row = VersionRow(
            record: sidecar.record, type: sidecar.type, fhirID: sidecar.fhirID,
            version: sidecar.version, deleted: sidecar.form == .tombstone,
            lastUpdatedMs: sidecar.lastUpdatedMs, locator: locator)
        patient = sidecar.patient
        access = AccessedData(
            record: row.record, type: row.type, subject: patient, dataMs: row.lastUpdatedMs)
        access.share = sidecar.origin?.share
        access.sensitivity = sidecar.sensitivity
        access.judgedIn = sidecar.judgedIn
        awaited = sidecar.awaited
        self.parameters = parameters
        let contributed = { [row] (resource: JSONView?) in
            contributors.flatMap {
                $0.indexEntries(of: resource, row, isCopy: sidecar.origin != nil)
            }
        }
        guard sidecar.form == .fhirJSON else {
            entries =
                row.deleted
                ? contributed(nil) : FileMark.author(of: sidecar) + LabelMark.entries(of: sidecar)
            return
        }
        let served = try served ?? JSONDocument(parsing: try sidecar.served(content)).root
        let people =
            LeavingMark.entries(of: served) + HolderMark.entries(of: served)
            + ReplacedMark.entries(of: served)
        let marks =
            sidecar.origin.map { [CopyMark.entry($0)] + ReplacedMark.entries(ofCopy: served) }
            ?? TreatmentMark.entries(of: served, about: patient, writtenMs: row.lastUpdatedMs)
            + GuardianMark.entries(of: served, about: patient)
            + people
        let more =
            FileMark.author(of: sidecar) + FileMark.names(in: served, sidecar)
            + EssentialMark.entries(of: served) + ParameterDefinition.entries(of: served, sidecar)
            + RoleMark.entries(of: served, sidecar) + NegatedMark.entries(of: served)
        let isScreened = patient != nil || row.type == "Medication"
        var unclassified = isScreened ? UnclassifiedMark.entries(of: served) : []
        if sidecar.origin != nil, sidecar.has(.unknown) {
            unclassified.append(UnclassifiedMark.copy)
        }
        let isUnfiled = patient == nil && sidecar.origin == nil
        let identifiers = isUnfiled ? PatientIdentifierMark.entries(of: served, row) : []
        let found = SearchIndexer.entries(of: served, parameters: parameters) + marks
        var all =
            found + more + TeamMark.entries(of: row, sidecar, found)
            + ContextMark.entries(of: served, sidecar) + SealedMark.entries(of: served)
            + AwaitedMark.entries(awaited) + unclassified + identifiers + contributed(served)
        all += LabelMark.entries(of: sidecar)
        let timeMs = IndexedVersion.timeMs(all, served) ?? row.lastUpdatedMs
        if let subject = patient?.description {
            all += SeriesMark.entries(
                of: served, all, subject: subject, timeMs: timeMs,
                record: sidecar.record.description, isFirstVersion: sidecar.version == 1)
            if sidecar.version > 1 {
                all.append(.revision(subject: subject, atMs: row.lastUpdatedMs))
            }
            // A copy's references use another member's ids.
            if sidecar.origin == nil { all += SupportingMark.entries(of: served, subject: subject) }
        }
        entries = all
        access.dataMs = timeMs
    }

    /// A version's clinical date, in ms since 1970.
    package static func dataMs(of stored: StoredVersion) throws -> Int64 {
        try IndexedVersion(
            sidecar: stored.sidecar, content: stored.content, locator: stored.row.locator,
            contributors: []
        ).access.dataMs
    }

    /// Elements with the clinical date of resources that have no `date` search parameter, such as
    /// diagnoses, prescriptions and orders. The earliest counts. This is not `clinicalDate`: the
    /// index stores the result and consent rules compare it, so it must not change.
    private static let timeElements = [
        "authored", "authoredOn", "billablePeriod", "created", "createdDateTime", "createdPeriod",
        "dateTime", "effectiveDateTime", "effectivePeriod", "identifiedDateTime",
        "identifiedPeriod", "issued", "occurrenceDateTime", "occurrencePeriod", "onsetDateTime",
        "onsetPeriod", "receivedTime", "recordedDate", "recordedOn", "sent", "startDate",
        "started", "whenHandedOver", "whenPrepared",
    ]

    /// A resource's clinical date, if it has one.
    private static func timeMs(_ entries: [SearchEntry], _ resource: JSONView) -> Int64? {
        // A Timing is dated by its events, although searches also use its bounds.
        let events = resource["effectiveTiming"]?["event"]?.elements.compactMap(\.string) ?? []
        if let first = events.compactMap({ FHIRTime.range($0)?.lowMs }).min() { return first }
        let dates = entries.compactMap { entry -> Int64? in
            guard entry.parameter == "date", case .date(let low, let high, _) = entry.value else {
                return nil
            }
            return low == .min ? high : low
        }
        if let first = dates.min() { return first }
        return timeElements.compactMap { element -> Int64? in
            let value = resource[element]
            let time = value?["start"] ?? value?["end"] ?? value
            return time?.string.flatMap { FHIRTime.range($0)?.lowMs }
        }.min()
    }
}
