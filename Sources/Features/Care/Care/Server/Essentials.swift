import CairnKit

/// The allergies and current medicines that a letter states, from all members, and what it leaves
/// out.
struct Essentials {
    /// One kind of record.
    private struct Group {
        var listed: [String] = []
        /// What the writer may read and the letter does not say, each with the cause.
        var withheld: [String] = []

        mutating func add(
            _ text: String, _ stored: StoredVersion, chosen: [String], _ care: CareReader
        ) throws {
            if try !care.mayPassOn(stored) {
                withheld.append(try care.withheld(text, stored))
            } else if !stored.sidecar.sensitivity.isEmpty, !chosen.contains(stored.row.reference) {
                withheld.append(localized("\(text) (sensitive)"))
            } else if !listed.contains(text) {
                listed.append(text)
            }
        }
    }

    private var allergies = Group()
    private var medicines = Group()
    /// Why there may be more, as sentences.
    private var gaps: [String]

    /// - Parameters:
    ///   - chosen: the references of the records that the writer has attached.
    ///   - withMedicines: whether the writer has left the other medicines in.
    init(
        of patient: CareRecord, chosen: [String], withMedicines: Bool,
        _ care: CareReader
    ) async throws {
        let record = patient.stored.row.record
        let list = try await MedicationList(of: record, in: care.reader)
        let found = try await PatientHistory(of: record, care.reader).allergies()
        gaps = try await Self.gaps(about: record, unread: list.unread + found.unread, care)
        for allergy in try found.versions.map({ try CareRecord($0) }) {
            try allergies.add(Self.words(allergy), allergy.stored, chosen: chosen, care)
        }
        // Beside the allergies, so that they stay when the writer leaves out the medicines.
        for entry in list.prohibited {
            try allergies.add(entry.prohibition, entry.stored, chosen: chosen, care)
        }
        for entry in list.current {
            let text = line(entry.title, entry.detail)
            if withMedicines || chosen.contains(entry.stored.row.reference) {
                try medicines.add(text, entry.stored, chosen: chosen, care)
            } else {
                medicines.withheld.append(localized("\(text) (left out)"))
            }
        }
    }

    /// A letter always says this, since an objection hides records from the writer without a trace.
    static var scope: String { localized("Only the records that the writer may read are listed.") }

    /// Why a letter about a Patient may lack something, as sentences.
    static func gaps(about patient: Identifier, unread: [VersionRow], _ care: CareReader)
        async throws -> [String]
    {
        let missing = try await care.reader.missing.members(asking: patient)
        let isWhole = unread.isEmpty && care.reader.withheldCopies == nil
        return missing.map { translated($0.sentence) }
            + (isWhole ? [] : [localized("Some records cannot be read at the moment.")])
    }

    /// Whether a record is a current allergy or medicine, and so is listed or said to be withheld.
    static func lists(_ record: CareRecord, nowMs: Int64) -> Bool {
        if record.type == "AllergyIntolerance" {
            return ClinicalState.isCurrent(allergy: record.json)
        }
        return MedicationList.types.contains(record.type)
            && MedicationState(record.json, nowMs: nowMs).isCurrent
    }

    static func words(_ allergy: CareRecord) -> String {
        let reactions = allergy.json.items("reaction").flatMap { $0.items("manifestation") }
        let risk = allergy.json["criticality"]?.string == "high" ? localized("high risk") : nil
        let parts = [allergy.reading.shownTitle, risk] + reactions.map(\.concept)
        return (parts.compactMap(\.self) + allergy.notes).joined(separator: " · ")
    }

    /// For the letter. It never says that there are none, unless a record does.
    func write(_ html: inout HTML) {
        for (title, group) in [
            (localized("Allergies"), allergies), (localized("Current medicines"), medicines),
        ] {
            html.element("div", [("class", "essentials")]) { html in
                html.element("h3", title)
                for text in group.listed { html.element("p", text) }
                if !group.withheld.isEmpty {
                    html.element("p") {
                        $0.element("strong", localized("Some are withheld. Ask the patient."))
                    }
                } else if group.listed.isEmpty {
                    html.element("p", localized("The writer knows of none. Ask the patient."))
                }
            }
        }
        html.paragraph((gaps + [Self.scope]).joined(separator: " "), style: "quiet")
    }

    /// For the screen, before the letter is printed.
    ///
    /// - Parameter others: further records that the letter leaves out.
    func writeMissing(with others: [String], _ html: inout HTML) {
        Self.write(withheld: allergies.withheld + medicines.withheld + others, gaps: gaps, &html)
    }

    static func write(withheld: [String], gaps: [String], _ html: inout HTML) {
        let missing = withheld.joined(separator: "; ")
        if !missing.isEmpty {
            html.paragraph(localized("Not printed: \(missing)."), style: "alert")
        }
        for gap in gaps {
            html.paragraph(localized("This list may be incomplete. \(gap)"), style: "alert")
        }
    }
}

extension CareReader {
    /// Whether a record may go into a letter. Another member's is here for treatment, so only an
    /// objection stops it.
    func mayPassOn(_ stored: StoredVersion) throws -> Bool {
        guard let found = try records.index.found(record: stored.row.record) else { return false }
        guard found.data.share != nil else { return try reader.mayExport(found) }
        return try reader.judge(found, .export).decision.step != .objection
    }

    /// The title of a record that may not go into a letter, with the cause.
    func withheld(_ text: String, _ stored: StoredVersion) throws -> String {
        let found = try records.index.found(record: stored.row.record)
        return try found.map { try reader.judge($0, .export).decision.step } == .restriction
            ? localized("\(text) (sensitive)") : localized("\(text) (the patient objects)")
    }
}
