package import CairnKit

/// One page of `Patient/{id}/$everything`: the Patient, the records about them or in their
/// compartment with their Provenances, and then the resources about no patient that those refer to.
/// Each comes once over all pages. Linked Patients and their records count as records about them.
struct Everything {
    /// Types whose resources usually belong to no patient.
    static let sharedTypes: Set<String> = [
        "ActivityDefinition", "Binary", "CareTeam", "Device", "DeviceDefinition", "DeviceMetric",
        "Endpoint", "HealthcareService", "InsurancePlan", "Location", "Medication", "Organization",
        "PlanDefinition", "Practitioner", "PractitionerRole", "Questionnaire", "ResearchStudy",
        "Schedule", "Slot", "Substance",
    ]

    /// How long a page waits for records that are being filed under their patients.
    private static let filingWait = Duration.seconds(2)

    /// The parts of the result, in order. The digit begins the positions of their resources.
    private enum Part: String {
        case patient = "0"
        case records = "1"
        case shared = "2"

        /// Sorts as the result does and serves as the cursor. It depends on no other record, so
        /// neither hidden records nor writes between two pages move it.
        func position(_ row: VersionRow) -> String { "\(rawValue)-\(row.type)-\(row.fhirID)" }
    }

    private struct Page {
        var set = RecordSet()
        var last = ""
        var hasMore = false
        /// Provenances with a target in the care period.
        var provenances = Set<Identifier>()
    }

    private let patientID, fhirBase: String
    private let serverBase: ServerBase?
    private let reader: RecordReader
    private let context: RouteContext
    private let links: SearchLinks
    private let types: Set<String>
    private let sinceMs: Int64
    private let period: CarePeriod
    private let count: Int
    private let cursor: String

    init(_ input: OperationInput, _ context: RouteContext) throws {
        self.context = context
        reader = try context.reader
        try input.allow(["start", "end", "_since", "_count", "_cursor"], repeated: ["_type"])
        let call = context.call
        patientID = try call.resourceID(0)
        fhirBase = call.fhirBase
        serverBase = call.serverBase
        links = try SearchLinks(base: "\(fhirBase)/Patient/\(patientID)/$everything", input)
        let definitions = FHIRDefinitions.shared
        let named = try input.texts("_type").flatMap { $0.split(separator: ",").map(String.init) }
        if let unknown = named.first(where: { !definitions.isResourceType($0) }) {
            throw NodeError(.badRequest, definitions.unknownTypeMessage(unknown))
        }
        for type in named { try reader.requireScope(.reading, type) }
        types = Set(named.isEmpty ? definitions.resourceTypes : named)
        sinceMs = try input.time("_since")?.lowMs ?? .min
        period = try CarePeriod(input)
        count = min(try input.integer("_count", atLeast: 1) ?? .max, SearchQuery.countMax)
        cursor = try input.text("_cursor") ?? ""
        guard cursor.isEmpty || Part(rawValue: String(cursor.prefix { $0 != "-" })) != nil else {
            throw OperationInput.malformed("_cursor", expected: "as in a page's next link")
        }
    }

    func page() async throws -> [UInt8] {
        let stored = try await reader.read(type: "Patient", id: patientID)
        let patient = try Record(stored)
        var page = Page()
        if isDue(patient.row, .patient) { try add(patient, .patient, to: &page) }
        var found: [FoundRecord] = []
        try await reader.records.unfiled.settle(within: Everything.filingWait)
        let needsShared = try types.contains { type in
            try Everything.sharedTypes.contains(type)
                || !reader.records.index.ask { try $0.records(aboutNobody: type, limit: 1) }.isEmpty
        }
        let needsAll = needsShared || types.contains("Provenance")
        let listed = needsAll ? Set(FHIRDefinitions.shared.resourceTypes) : types
        let person = try reader.combined(patient.row.record)
        for type in listed.sorted() { found += try reader.list(type, of: person) }
        found += try reader.list(listed, inCompartmentOf: patient.row.fhirID)
        if needsAll { found += try reader.provenances(targeting: found) }
        var seen: Set = [patient.row.record]
        found = found.filter { seen.insert($0.row.record).inserted }
        page.provenances = try await provenancesOfPeriod(among: found)
        try await fill(&page, .records, from: found)
        if needsShared, !page.hasMore {
            let shared = try await shared(by: found, and: patient, page)
            try await fill(&page, .shared, from: shared)
        }
        return try await page.set.searchset(
            base: fhirBase,
            total: cursor.isEmpty && !page.hasMore ? page.set.records.count : nil, own: links.own,
            previous: links.paged(next: page.hasMore ? page.last : nil, for: context).previous,
            next: page.hasMore ? links.next(page.last) : nil,
            missing: try await reader.missing.members(asking: patient.row.record),
            warnings: reader.scopeWarnings(types),
            reader)
    }

    private func isDue(_ row: VersionRow, _ part: Part) -> Bool {
        types.contains(row.type) && row.lastUpdatedMs >= sinceMs && part.position(row) > cursor
    }

    /// A Provenance is dated by its recording, which may be long before or after the care.
    private func provenancesOfPeriod(among found: [FoundRecord]) async throws -> Set<Identifier> {
        guard !period.isUnbounded, types.contains("Provenance") else { return [] }
        var byTarget: [String: [Identifier]] = [:]
        for row in found.map(\.row) where row.type == "Provenance" {
            for (type, id) in try reader.records.index.references("target", of: row.record) {
                byTarget["\(type)/\(id)", default: []].append(row.record)
            }
        }
        var provenances = Set<Identifier>()
        try await reader.scan(found.filter { byTarget[$0.row.reference] != nil }) { stored in
            if period.overlaps(try Record(stored).resource) {
                provenances.formUnion(byTarget[stored.row.reference] ?? [])
            }
            return true
        }
        return provenances
    }

    private func isInCarePeriod(_ record: Record, _ page: Page) -> Bool {
        page.provenances.contains(record.row.record) || period.overlaps(record.resource)
    }

    private func add(_ record: Record, _ part: Part, to page: inout Page) throws {
        try page.set.append(record)
        page.last = part.position(record.row)
    }

    private func fill(_ page: inout Page, _ part: Part, from found: [FoundRecord]) async throws {
        let due = found.filter { isDue($0.row, part) }.map { (part.position($0.row), $0) }
            .sorted { $0.0 < $1.0 }.map(\.1)
        guard page.set.records.count < count else {
            page.hasMore = !due.isEmpty
            return
        }
        try await reader.scan(due) { stored in
            let record = try Record(stored)
            guard part == .shared || isInCarePeriod(record, page) else { return true }
            guard page.set.fits(record) else {
                page.hasMore = true
                return false
            }
            try add(record, part, to: &page)
            page.hasMore = page.set.records.count == count && record.row != due.last?.row
            return !page.hasMore
        }
    }

    /// What the records of the care period refer to, whether or not `_type` and `_since` select
    /// the records themselves. The index does not know most references, so this opens them.
    private func shared(
        by found: [FoundRecord], and patient: Record, _ page: Page
    ) async throws -> [FoundRecord] {
        let base = serverBase
        let opened = [patient] + page.set.records
        var references = Set(opened.flatMap { $0.references(base) })
        let known = Set(opened.map(\.row.record))
        try await reader.scan(found.filter { !known.contains($0.row.record) }) { stored in
            let record = try Record(stored)
            if isInCarePeriod(record, page) { references.formUnion(record.references(base)) }
            return true
        }
        let own = Set(found.map(\.row.reference))
        return try await Record.follow(
            references, except: own, base: base, reader, where: \.isSupporting)
    }
}

extension FHIROperationsFeature {
    /// One page of `$everything`, for the Patient in a call's path and the parameters in its query.
    package static func everythingPage(_ context: RouteContext) async throws -> [UInt8] {
        try await Everything(OperationInput(context.call, parameters: nil), context).page()
    }
}
