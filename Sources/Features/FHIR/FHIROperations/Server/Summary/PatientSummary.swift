package import CairnKit

extension OperationHandler {
    /// `Patient/{id}/$summary`.
    func patientSummary(_ input: OperationInput) async throws -> [UInt8] {
        try input.allow(["profile"])
        let profile = SummaryDocument.compositionProfile
        guard [nil, profile].contains(try input.text("profile")) else {
            throw OperationInput.malformed("profile", expected: profile)
        }
        var document = try await summaryDocument()
        return document.json()
    }

    fileprivate func summaryDocument() async throws -> SummaryDocument {
        let reader = try reader
        let stored = try await reader.read(type: "Patient", id: try call.resourceID(0))
        let missing = try await reader.missing.members(asking: stored.row.record)
        var gaps = missing.map(\.sentence)
        if reader.withheldCopies != nil {
            gaps.append("Some records shared by other members were unavailable.")
        }
        return try await Self.summary(
            of: stored, reader.forPeople(), base: (call.serverBase, call.fhirBase), gaps: gaps,
            only: nil
        ) { hasCopies in
            guard hasCopies || !missing.isEmpty else { return [:] }
            return try node.peers.members().reduce(into: [:]) { names, member in
                names[member.id == node.identity.member ? nil : member.id] = member.name
            }
        }
    }

    /// - Parameters:
    ///   - only: selects the records of a `SummaryExtract`.
    ///   - sources: gives `SummaryDocument.sources`.
    static func summary(
        of stored: StoredVersion, _ reader: RecordReader, base: (server: ServerBase?, url: String),
        gaps: [String], only: ((FoundRecord) throws -> Bool)?,
        sources: (_ hasCopies: Bool) throws -> [Identifier?: String]
    ) async throws -> SummaryDocument {
        let person = try reader.combined(stored.row.record)
        let (listed, conflicts, prohibitions, dosages) = try await sectionEntries(
            of: person, reader, hasGaps: !gaps.isEmpty, only: only)
        var patient = try Record(stored)
        // An extract's entries are proved against what was stored.
        if only == nil, Death(of: patient.resource) == nil,
            let death = try await PatientHistory(of: stored.row.record, reader).death()
        {
            patient.resource = try death.recorded(in: patient.resource)
        }

        var set = RecordSet()
        try set.append(patient)
        var known = Set(person.ids.map { "Patient/\($0)" })
        try await set.append(listed.joined().filter { known.insert($0.reference).inserted }, reader)
        // A document is read away from the server, so it carries what its entries refer to.
        let (base, url) = base
        let references = Set(set.records.flatMap { $0.references(base) })
        let referenced = try await Record.follow(references, except: known, base: base, reader) {
            found in
            try found.row.type != "Binary" && only?(found) != false
                && (found.data.subject.map(person.subjects.contains)
                    ?? Everything.sharedTypes.contains(found.row.type))
        }
        try await set.append(referenced.map(\.row), reader)
        try await set.reserve(reader)
        let waits = try await reader.waits(among: set.records.map(\.row))
        let records = try set.records.map { try $0.referring(to: patient, for: person.ids) }
        let awaitsReview = waits.values.contains { $0.caveat != nil }
        let gaps =
            gaps + (awaitsReview ? ["A listed prescription awaits a prescriber's review."] : [])
        let isPartial = SummarySection.all.flatMap(\.types).contains(where: reader.rolesHide)
        var document = SummaryDocument(
            patient: patient, records: records, base: url,
            timeMs: Int64(clamping: reader.records.clock()),
            cultures: Cultures(reader.access.services),
            missing: gaps
                + (isPartial ? ["The reader's role shows only part of the record."] : []))
        document.sources = try sources(records.contains { $0.custodian != nil })
        document.prohibitions = prohibitions
        document.dosages = dosages
        document.reportedStopped = try reportedStopped(records, reader, isExtract: only != nil)
        for (section, rows) in zip(SummarySection.all, listed) {
            document.add(
                section, rows, conflicts: conflicts, isLimited: section.isLimited(for: reader))
        }
        return document
    }

    /// The medicines that one of these records stops, or that a separate `StopReport` stops. An
    /// extract cannot list another member's report. It mentions the stop, as a pharmacy is told of
    /// it, unless the report is more sensitive than the medicine.
    private static func reportedStopped(_ all: [Record], _ reader: RecordReader, isExtract: Bool)
        throws -> Set<Identifier>
    {
        let records = reader.records
        let named = Set(all.flatMap(\.resource.stoppedMedicines))
        let medicines = all.map(\.row).filter { MedicationList.types.contains($0.type) }
        let hasReports = try !StopReport.all(about: medicines.map(\.record), in: records).isEmpty
        func isReported(_ row: VersionRow) throws -> Bool {
            guard hasReports, let medicine = try records.index.found(record: row.record) else {
                return false
            }
            return try StopReport.all(about: [row.record], in: records).contains { report in
                isExtract && report.data.share != nil
                    ? report.data.sensitivity.isPermitted(by: medicine.data.sensitivity)
                    : try reader.judge(report, .read).decision.isPermitted
                        && reader.authorize(.opening, report)
            }
        }
        return Set(
            try medicines.filter { try named.contains($0.reference) || isReported($0) }
                .map(\.record))
    }

    /// An extract has one member's records. So it also lists a stop of another member's medicine.
    private static func stopsCopy(_ entry: MedicationEntry, _ records: Records) throws -> Bool {
        guard entry.json.has("status", in: ["stopped"]) else { return false }
        return try entry.json.references("derivedFrom").contains { source in
            try MedicationList.types.contains { type in
                guard let id = source.id(ofType: type) else { return false }
                let found = try records.index.found(type: type, fhirID: id)
                return found == nil || found?.data.share != nil
            }
        }
    }

    /// The dispenses by prescription, and those that may be shown. An extract leaves out other
    /// members', but they still decide when a course ends.
    private static func dispenses(
        of person: CombinedPatient, _ reader: RecordReader, only: ((FoundRecord) throws -> Bool)?
    ) async throws -> (all: [String?: [Dispense]], shown: [VersionRow]) {
        let type = "MedicationDispense"
        let index = reader.records.index
        var all = [StoredVersion]()
        try await reader.scan(reader.list(type, of: person).filter { try only?($0) != false }) {
            all.append($0)
            return true
        }
        let shown = all.map(\.row)
        for subject in only == nil ? [] : person.subjects {
            for row in try index.records(ofSubject: subject, type: type)
            where try !row.deleted && index.found(record: row.record)?.data.share != nil {
                // A copy whose share is not in force counts as absent.
                if let copy = try? await reader.records.open(row, for: .rule) { all.append(copy) }
            }
        }
        return (try Dispense.byPrescription(all), shown)
    }

    /// The records of a type that a section may list.
    private static func candidates(
        _ type: String, of person: CombinedPatient, _ reader: RecordReader,
        only: ((FoundRecord) throws -> Bool)?
    ) throws -> [FoundRecord] {
        guard let only else { return try reader.list(type, of: person, latestOfEach: 1) }
        // An extract may leave out the latest result, and then lists the one before it.
        return try reader.list(type, of: person).filter(only)
    }

    /// "No known problems" in IPS and SNOMED CT.
    private static let noProblems: Set = ["no-known-problems", "160245001"]

    /// The records of each of `SummarySection.all`, the allergy statements that disagree, the
    /// orders not to give a medicine, and the medicines' directions.
    ///
    /// - Parameter hasGaps: whether other members' records may be missing.
    private static func sectionEntries(
        of person: CombinedPatient, _ reader: RecordReader, hasGaps: Bool,
        only: ((FoundRecord) throws -> Bool)?
    ) async throws -> (
        rows: [[VersionRow]], conflicts: [[VersionRow]], prohibitions: [String],
        dosages: [Identifier: String]
    ) {
        let sections = SummarySection.all
        var rows = sections.map { _ in [VersionRow]() }
        var latest = sections.map { _ in LatestByCode() }
        var allergies = AllergyComparison<VersionRow>()
        var denials: Set<VersionRow> = []
        var used: Set<String?> = []
        var medicines: Set<String?> = []
        var prohibitions = [String]()
        var dosages = [Identifier: String]()
        let nowMs = Int64(clamping: reader.records.clock())
        let (dispenses, shown) = try await dispenses(of: person, reader, only: only)
        for type in Set(sections.flatMap(\.types)).sorted() {
            try await reader.scan(try candidates(type, of: person, reader, only: only)) { stored in
                let record = try Record(stored)
                if type == "AllergyIntolerance" {
                    allergies.add(record.row, record.resource, from: stored.sidecar)
                }
                guard !SummarySection.isVoid(record.resource) else { return true }
                var substitute = [VersionRow]()
                if type.hasPrefix("Medication") {
                    let entry = try MedicationEntry(
                        stored, nowMs: nowMs, dispenses: dispenses[record.row.reference] ?? [])
                    if entry.state == .prohibited { prohibitions.append(entry.prohibition + ".") }
                    guard
                        try SummarySection.lists(entry, beside: medicines)
                            || only != nil && stopsCopy(entry, reader.records)
                    else { return true }
                    substitute = shown.filter { $0 == entry.substitute?.stored.row }
                    medicines.insert(record.row.reference)
                    dosages[record.row.record] = entry.dosage
                    if entry.state == .absence { denials.insert(record.row) }
                }
                if record.resource.has("code", in: noProblems) { denials.insert(record.row) }
                if type == "DeviceUseStatement" {
                    used.insert(record.resource.reference("device")?.literal)
                }
                for (index, section) in sections.enumerated()
                where section.types.contains(type) && section.lists(record.resource, nowMs: nowMs) {
                    if section.isLatestOnly {
                        latest[index].add(record, subject: nil)
                    } else {
                        rows[index] += [record.row] + substitute
                    }
                }
                return true
            }
        }
        // A device with a statement of its use is listed once.
        rows = rows.map { $0.filter { !used.contains($0.reference) } }
        // A refuted or resolved allergy is listed where it contradicts a current one.
        let conflicts = allergies.conflicts
        for index in sections.indices where sections[index].types == ["AllergyIntolerance"] {
            rows[index] =
                conflicts.joined() + rows[index].filter { !conflicts.joined().contains($0) }
        }
        denials.formUnion(allergies.denials)
        remove(denials, from: &rows, for: reader, hasGaps: hasGaps, isExcerpt: only != nil)
        let listed = sections.indices.map { rows[$0] + latest[$0].latest(1) }
        return (listed, conflicts, prohibitions, dosages)
    }

    /// Receivers act on the codes, so an incomplete list must not claim "none known".
    private static func remove(
        _ denials: Set<VersionRow>, from rows: inout [[VersionRow]], for reader: RecordReader,
        hasGaps: Bool, isExcerpt: Bool
    ) {
        for (index, section) in SummarySection.all.enumerated()
        where hasGaps || section.isLimited(for: reader)
            || section.types.contains(where: reader.rolesHide)
        {
            if rows[index].allSatisfy(denials.contains) { rows[index] = [] }
            if isExcerpt { rows[index].removeAll(where: denials.contains) }
        }
    }
}

extension Record {
    /// This record with its references to linked Patients replaced by one: a summary has one
    /// subject.
    fileprivate func referring(to patient: Record, for ids: [String]) throws -> Record {
        guard ids.count > 1, row != patient.row else { return self }
        let edits = ReferenceFinder.references(in: resource).compactMap { found -> Edit? in
            guard found.kind == .reference, case .relative("Patient", let id, _) = found.target,
                ids.contains(id)
            else { return nil }
            return Edit(
                offset: found.range.lowerBound, deleted: found.range.count,
                inserted: found.replacement(patient.row.reference))
        }
        var record = self
        let json = try Edits.apply(edits.sorted { $0.offset < $1.offset }, to: json)
        record.resource = try JSONDocument(parsing: json).root
        return record
    }
}

extension FHIROperationsFeature {
    /// The tables of `$summary` for the Patient in a call's path. A row begins with a name.
    package static func summaryText(_ context: RouteContext) async throws -> [(
        title: String, rows: [SummaryRow]
    )] {
        try await OperationHandler(context).summaryDocument().tables
    }
}
