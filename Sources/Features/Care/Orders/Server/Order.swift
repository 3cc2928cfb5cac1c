import CairnKit

/// A ServiceRequest, whichever software wrote it.
struct Order {
    let stored: StoredVersion
    let resource: JSONView
    let entry: CatalogueEntry?

    /// On an order, once for each time that its results were acknowledged.
    static let acknowledgementURL = "urn:cairn:acknowledgement"
    /// The identifier system by which an Organization is a member.
    static let memberSystem = "urn:cairn:member"
    /// The statuses of an order that is yet to be carried out or closed.
    static let openStatuses = ["active", "on-hold"]
    /// Referrals and consultations in SNOMED CT: a doctor answers these.
    static let referralCodes: Set<String> = ["3457005", "11429006"]

    init(_ stored: StoredVersion, _ catalogue: Catalogue) throws {
        self.stored = stored
        resource = try stored.parsed()
        entry = catalogue.entry(for: resource["code"])
    }

    var id: String { stored.row.fhirID }
    var path: String { "/orders/\(id)" }
    var title: String { resource["code"]?.concept ?? "Unnamed order" }
    var status: String { resource["status"]?.string ?? "unknown" }
    var isOpen: Bool { Order.openStatuses.contains(status) }
    var priority: Priority { resource["priority"]?.string.flatMap(Priority.init) ?? .routine }
    /// The member that placed it; `nil` for this one.
    var custodian: Identifier? { stored.sidecar.origin?.custodian }
    var patientID: String? { resource.reference("subject")?.id(ofType: "Patient") }

    var orderedMs: Int64 {
        resource["authoredOn"]?.string.flatMap { FHIRTime.range($0)?.lowMs }
            ?? stored.row.lastUpdatedMs
    }

    /// Whether it asks for something to be done, unlike a proposal, a plan or a prohibition.
    var isActionable: Bool {
        resource["intent"]?.string?.hasSuffix("order") == true
            && !resource.isNegated
    }

    /// Whose worklists it belongs on. Without a category or a known code that is both, so that it
    /// is not overlooked; with another category, neither.
    var departments: [Department] { Order.departments(of: resource, entry) }

    static func departments(of resource: JSONView, _ entry: CatalogueEntry?) -> [Department] {
        let category = resource["category"]
        let named = Department.allCases.filter {
            category?.hasCode([$0.category.code, $0.section, $0.observationCategory]) == true
        }
        if !named.isEmpty { return named }
        if let entry { return [entry.department] }
        let isOther = category != nil || resource["code"]?.hasCode(Order.referralCodes) == true
        return isOther ? [] : Department.allCases
    }

    var acknowledgements: [JSONView] { resource.extensions(Order.acknowledgementURL) }

    /// The `ResultPart.key` of each result version that was acknowledged.
    var acknowledged: Set<String> {
        let results = acknowledgements.flatMap { $0.extensions("result") }
        return Set(results.compactMap { $0["valueString"]?.string })
    }

    /// Who gets the results of an order of this member: its requester or, where that is nobody on
    /// the ledger, its first author. Sharing returns results to the same person.
    func requester(in records: Records) async throws -> Identifier? {
        guard custodian == nil else { return nil }
        if let reference = resource.reference("requester")?.literal,
            let person = try records.index.people(behind: reference).first
        {
            return person
        }
        let first = try records.index.version(record: stored.row.record, 1) ?? stored.row
        return try await records.open(first, for: .rule).sidecar.author
    }
}

/// FHIR's request priorities, the most pressing first.
enum Priority: String, Sendable, CaseIterable {
    case stat, asap, urgent, routine

    var title: String {
        switch self {
        case .stat: "Stat"
        case .asap: "ASAP"
        case .urgent: "Urgent"
        case .routine: "Routine"
        }
    }
}
