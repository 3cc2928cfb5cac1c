import AccessPolicy
import FHIR
import FHIRAPI
import FHIRSearch
package import HTTPKit
import NodeSupport
import RecordStore

/// One page of `Patient/{id}/$everything`: the Patient, the records about them or in their
/// compartment, and then the shared resources that those refer to. Each comes once over all pages.
/// Linked Patients and their records count as records about them.
struct Everything {
    /// Types that belong to no patient and are included where a record refers to them.
    static let sharedTypes: Set<String> = [
        "ActivityDefinition", "Binary", "CareTeam", "Device", "DeviceDefinition", "DeviceMetric",
        "Endpoint", "HealthcareService", "InsurancePlan", "Location", "Medication", "Organization",
        "PlanDefinition", "Practitioner", "PractitionerRole", "Questionnaire", "ResearchStudy",
        "Schedule", "Slot", "Substance",
    ]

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
    }

    private let patientID, fhirBase: String
    private let serverBase: ServerBase?
    private let reader: RecordReader
    private let links: SearchLinks
    private let types: Set<String>
    private let sinceMs: Int64
    private let careMs: (from: Int64, to: Int64)
    private let count: Int
    private let cursor: String

    init(_ input: OperationInput, _ context: RouteContext) throws {
        reader = try context.reader
        try input.allow(["start", "end", "_since", "_count", "_cursor"], repeated: ["_type"])
        func time(_ name: String) throws -> (lowMs: Int64, highMs: Int64)? {
            guard let text = try input.text(name) else { return nil }
            // The plus of a time zone arrives as a blank where a client did not encode it.
            guard let range = FHIRTime.range(String(text.map { $0 == " " ? "+" : $0 })) else {
                throw OperationInput.malformed(name, expected: "a FHIR date or instant")
            }
            return range
        }
        let call = context.call
        (patientID, fhirBase, serverBase) = (try call.resourceID(0), call.fhirBase, call.serverBase)
        links = try SearchLinks(base: "\(fhirBase)/Patient/\(patientID)/$everything", input)
        let definitions = FHIRDefinitions.shared
        let named = try input.texts("_type").flatMap { $0.split(separator: ",").map(String.init) }
        if let unknown = named.first(where: { !definitions.isResourceType($0) }) {
            throw NodeError(.badRequest, definitions.unknownTypeMessage(unknown))
        }
        types = Set(named.isEmpty ? definitions.resourceTypes : named)
        sinceMs = try time("_since")?.lowMs ?? .min
        careMs = (try time("start")?.lowMs ?? .min, try time("end")?.highMs ?? .max)
        guard careMs.from <= careMs.to else {
            throw OperationInput.malformed("start", expected: "no later than end")
        }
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
        let needsShared = !types.isDisjoint(with: Everything.sharedTypes)
        let listed = needsShared ? Set(FHIRDefinitions.shared.resourceTypes) : types
        let person = try reader.combined(patient.row.record)
        for type in listed.sorted() { found += try reader.list(type, of: person) }
        found += try reader.list(listed, inCompartmentOf: patient.row.fhirID)
        var seen: Set = [patient.row.record]
        found = found.filter { seen.insert($0.row.record).inserted }
        try await fill(&page, .records, from: found)
        if needsShared, !page.hasMore {
            let shared = try await shared(by: found, beside: [patient] + page.set.records)
            try await fill(&page, .shared, from: shared)
        }
        return try await page.set.searchset(
            base: fhirBase,
            total: cursor.isEmpty && !page.hasMore ? page.set.records.count : nil, own: links.own,
            next: page.hasMore ? links.next(page.last) : nil,
            missing: try await reader.missingMembers(asking: patient.row.record), reader)
    }

    private func isDue(_ row: VersionRow, _ part: Part) -> Bool {
        types.contains(row.type) && row.lastUpdatedMs >= sinceMs && part.position(row) > cursor
    }

    /// What has no date belongs to every period, and a condition or an allergy lasts until it has
    /// abated.
    private func isInCarePeriod(_ record: Record) -> Bool {
        let resource = record.resource
        guard let date = resource.clinicalDate else { return true }
        var highMs = date.end.flatMap(FHIRTime.range)?.highMs ?? .max
        if let abatement = resource["abatementDateTime"] ?? resource["abatementPeriod"]?["end"] {
            highMs = abatement.string.flatMap(FHIRTime.range)?.highMs ?? highMs
        } else if resource.has("clinicalStatus", in: ["active", "recurrence", "relapse"]) {
            highMs = .max
        }
        return date.start.flatMap(FHIRTime.range)?.lowMs ?? .min <= careMs.to
            && highMs >= careMs.from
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
            guard part == .shared || isInCarePeriod(record) else { return true }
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
        by found: [FoundRecord], beside opened: [Record]
    ) async throws -> [FoundRecord] {
        let base = serverBase
        var references = Set(opened.flatMap { $0.references(base) })
        let known = Set(opened.map(\.row.record))
        try await reader.scan(found.filter { !known.contains($0.row.record) }) { stored in
            let record = try Record(stored)
            if isInCarePeriod(record) { references.formUnion(record.references(base)) }
            return true
        }
        let own = Set(found.map(\.row.reference))
        return try await reader.follow(references, except: own, base: base) {
            $0.data.subject == nil && Everything.sharedTypes.contains($0.row.type)
        }
    }
}

extension FHIROperationsFeature {
    /// One page of `$everything`, for the Patient in a call's path and the parameters in its query.
    package static func everythingPage(_ context: RouteContext) async throws -> [UInt8] {
        try await Everything(OperationInput(context.call, parameters: nil), context).page()
    }
}
