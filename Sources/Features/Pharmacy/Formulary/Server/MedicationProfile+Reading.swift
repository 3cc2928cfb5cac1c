package import CairnKit

extension MedicationProfile {
    private static let subjects: KeyValuePairs = [
        "AllergyIntolerance": "Allergies", "MedicationRequest": "Prescriptions",
        "MedicationStatement": "Home medicines", "Observation": "Weights",
        "MedicationDispense": "Substitutes", "Condition": "Problems",
    ]

    private static let weightCodes = BodySize.weightCodes
    /// Searched for one that has a value.
    private static let weightsMax = 5
    /// How long a finished course still interacts: the length of most short courses.
    static let lingerMs = Duration.days(14).signedMs
    /// The same for a `long-acting` medicine: the washout of fluoxetine.
    static let longLingerMs = Duration.days(35).signedMs

    init(of patient: StoredVersion, _ reader: RecordReader) async throws {
        self.init(nowMs: Int64(clamping: reader.records.clock()))
        func entry(_ stored: StoredVersion, _ json: JSONView) throws -> Entry {
            let member = try reader.records.state.member(
                stored.sidecar.origin?.custodian ?? reader.access.member)
            return Entry(
                item: ProposedMedicine(resource: json),
                memberName: member?.description_p.name ?? "another member",
                record: stored.row.record)
        }
        let person = try reader.combined(patient.row.record)
        let linked = person.patients.filter { $0.row.record != patient.row.record }
        if try reader.access.isDeceased(patient.row.record) {
            note(.undated, in: patient.row.record)
        }
        try readDemographics([patient] + (try await open(linked, reader)))
        for stored in try await open(try reader.list("AllergyIntolerance", of: person), reader) {
            let json = try stored.parsed()
            if ClinicalState.isCurrent(allergy: json) { allergies.append(try entry(stored, json)) }
        }
        let list = try await MedicationList(
            asRecordedFor: patient.row.record, in: reader, withPast: true)
        medicines = try list.current.map {
            try entry($0.stored, try JSONDocument(parsing: $0.stored.served()).root)
        }
        try noteHomeMedicines(list.current, of: person.subjects, reader.records.index)
        prohibited = try list.prohibited.map { try entry($0.stored, $0.json) }
        for past in list.past {
            if let reason = past.json["statusReason"]?.concept {
                var stop = try entry(past.stored, past.json)
                stop.order =
                    past.json.identifiers.compactMap {
                        $0.value(in: StopReport.system).flatMap { Identifier(hex: $0) }
                    }.first
                stopped.append((stop, reason))
            }
            guard let endMs = past.lastTakenMs else { continue }
            finished.append((try entry(past.stored, past.json), endMs))
        }
        for (reference, dispenses) in list.dispenses.sorted(by: { $0.key ?? "" < $1.key ?? "" }) {
            for given in dispenses where given.isSubstitute {
                let order = (list.current + list.past).first {
                    $0.stored.row.reference == reference
                }
                var substitute = try entry(given.stored, given.json)
                substitute.order = order?.stored.row.record
                if order?.state.isCurrent == true {
                    medicines.append(substitute)
                } else {
                    finished.append((substitute, max(given.atMs, order?.lastTakenMs ?? .min)))
                }
            }
        }
        finished.removeAll { [nowMs] in $0.endMs <= nowMs - Self.longLingerMs }
        gaps += list.unread.map(Self.unreadable)
        try await readWeight(patient, reader)
        try noteGaps(reader)
    }

    /// - Parameter current: in the order of `medicines`.
    private mutating func noteHomeMedicines(
        _ current: [MedicationEntry], of subjects: [Identifier], _ index: RecordIndex
    ) throws {
        let places = current.indices.filter {
            medicines[$0].item.isFromHome || current[$0].stored.sidecar.origin != nil
        }
        guard !places.isEmpty else { return }
        let reviews = try Self.reconciliations(of: subjects, index)
        for place in places {
            let home = current[place]
            medicines[place].item.isFromHome = true
            guard !home.isOnHold, home.reportedStop == nil else { continue }
            let since = reviews.filter { $0.atMs >= home.stored.row.lastUpdatedMs }
            medicines[place].item.continuedUntilMs = since.map(\.untilMs).max()
        }
    }

    private mutating func noteGaps(_ reader: RecordReader) throws {
        for (type, subject) in Self.subjects {
            if reader.rolesHide(type) {
                gaps.append("\(subject): your role may not read them.")
            } else if let scope = reader.request.caller.scope,
                try !scope.allows(type, .read) || !scope.allows(type, .search)
            {
                gaps.append("\(subject): this application may not read all of them.")
            }
        }
        if reader.withheldCopies != nil {
            gaps.append("Other members' records are unavailable.")
        } else if reader.access.copiesMayBeStale {
            gaps.append("Other members' records may be out of date.")
        }
    }

    private static func unreadable(_ row: VersionRow) -> String {
        "One of the patient's \(row.type) records cannot be read at the moment."
    }

    mutating func open(_ found: [FoundRecord], _ reader: RecordReader) async throws
        -> [StoredVersion]
    {
        let start = ContinuousClock.now
        var opened = [StoredVersion]()
        for record in found where try reader.authorize(.opening, record) {
            do { opened.append(try await reader.opened(record.row)) } catch let error as NodeError
                where error.isOfOne(since: start)
            {
                gaps.append(Self.unreadable(record.row))
            }
        }
        return opened
    }

    private mutating func readDemographics(_ patients: [StoredVersion]) throws {
        for stored in patients {
            let json = try stored.parsed()
            if let recorded = Death(of: json), recorded.day != nil {
                note(recorded, in: stored.row.record)
            }
            readAge(born: json["birthDate"]?.string)
            isFemale = isFemale ?? ["female": true, "male": false][json["gender"]?.string]
        }
    }

    private mutating func note(_ recorded: Death, in record: Identifier) {
        let fact = recorded.day.map { "died on \(FHIRTime.words($0))" }
        death = ("Deceased: the patient \(fact ?? "is recorded as having died").", record)
    }

    mutating func readAge(born: String?) {
        let today = FHIRTime.date(nowMs).split(separator: "-").compactMap { Double($0) }
        let given = born?.split(separator: "-").compactMap { Double($0) } ?? []
        guard ageMonths == nil, (1...3).contains(given.count), today.count == 3 else { return }
        // A partial date counts as its last day, which gives the youngest age.
        let birth = given + [0, 12, 31].dropFirst(given.count)
        ageMonths = max(
            0, (today[0] - birth[0]) * 12 + today[1] - birth[1] - (today[2] < birth[2] ? 1 : 0))
    }

    private mutating func readWeight(_ patient: StoredVersion, _ reader: RecordReader) async throws
    {
        guard
            let (kg, atMs, record) = try await measured(
                Self.weightCodes, "kg", patient, reader)
        else { return }
        weight = (kg, atMs, record)
        guard let months = ageMonths, months < 18 * 12 else { return }
        let then = max(
            0, months + 0.5 - Double(nowMs - (atMs ?? nowMs)) / Double(Duration.hours(730).ms))
        let height = try await height(around: atMs ?? nowMs, patient, reader)
        isWeightImplausible = GrowthTables.isImplausible(
            kg: kg, cm: height?.cm, months: then, isFemale: isFemale)
    }

    /// The latest weight with its date, or that there is none, in words; `nil` for an adult.
    package static func childWeight(of patient: StoredVersion, _ reader: RecordReader) async throws
        -> String?
    {
        var profile = MedicationProfile(nowMs: Int64(clamping: reader.records.clock()))
        try profile.readDemographics([patient])
        if let months = profile.ageMonths, months >= 18 * 12 { return nil }
        try await profile.readWeight(patient, reader)
        guard let weight = profile.weight else {
            return profile.gaps.isEmpty && !reader.mayLack("Observation")
                ? localized("No weight is recorded") : localized("No weight is available")
        }
        let parts: [String?] = [
            DosageText.quantity(weight.kg.short, "kg"),
            weight.atMs.map { Local.day(bound: $0) } ?? localized("without a date"),
            profile.isWeightImplausible ? localized("implausible, so weigh again") : nil,
        ]
        return Local.joined(parts.compactMap(\.self))
    }

    /// A child's newest height, unless they have outgrown it.
    mutating func height(around ms: Int64, _ patient: StoredVersion, _ reader: RecordReader)
        async throws -> (cm: Double, record: Identifier)?
    {

        guard
            let (cm, atMs, record) = try await measured(
                BodySize.heightCodes, "cm", patient, reader),
            abs((atMs ?? ms) - ms) <= Duration.days(ageMonths ?? 0 < 12 ? 30 : 180).signedMs
        else { return nil }
        return (cm, record)
    }

    private mutating func measured(
        _ codes: [String], _ unit: String, _ patient: StoredVersion,
        _ reader: RecordReader
    ) async throws -> (Double, Int64?, Identifier)? {
        let found = try await reader.observations(
            of: patient, codes: codes, atMost: Self.weightsMax)
        for record in found {
            guard let json = try await open([record], reader).first?.parsed(),
                let quantity = json.quantity("valueQuantity"), quantity.comparator == nil,
                let value = quantity.value, value > 0,
                let converted = Units.convert(
                    value, from: quantity.code ?? quantity.unit ?? "", to: unit)
            else { continue }
            return (converted, json.clinicalDate?.timeMs, record.row.record)
        }
        return nil
    }
}

extension RecordReader {
    /// A patient's results with one of these codes, or whose name begins with one of these, the
    /// newest first.
    func observations(
        of patient: StoredVersion, codes: [String], names: [String] = [], atMost limit: Int = .max
    ) async throws -> [FoundRecord] {
        var found: [Identifier: FoundRecord] = [:]
        for (parameter, values) in [("code", codes), ("code:text", names)] where !values.isEmpty {
            let query = try SearchQuery(
                type: "Observation",
                parameters: [
                    ("patient", patient.row.reference), (parameter, values.joined(separator: ",")),
                    ("status:not", RecordStatus.void("Observation").joined(separator: ",")),
                ])
            for one in try await list(matching: query, latestOfEach: limit) {
                found[one.row.record] = one
            }
        }
        let sorted = found.values.sorted {
            ($0.data.dataMs, $0.row.lastUpdatedMs, $0.row.record) > (
                $1.data.dataMs, $1.row.lastUpdatedMs, $1.row.record
            )
        }
        return Array(sorted.prefix(limit))
    }
}

extension MedicationEntry {
    /// When a past medicine ended; `nil` if it was never taken. One that arrived already stopped
    /// has only its own dates: the time of an import says nothing.
    fileprivate var lastTakenMs: Int64? {
        guard !json.isNegated,
            ["active", "completed", "stopped"].contains(json["status"]?.string)
        else { return nil }
        let changedMs = stored.sidecar.lastUpdatedMs
        if let endMs { return json["status"]?.string == "stopped" ? min(endMs, changedMs) : endMs }
        let assertedMs = json["dateAsserted"]?.string.flatMap(FHIRTime.range)?.highMs
        return stored.row.version > 1 ? changedMs : assertedMs ?? startMs ?? changedMs
    }
}
