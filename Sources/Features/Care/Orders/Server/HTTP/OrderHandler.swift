import CairnKit
import Directory

/// What one request's pages are made from: the caller's reader, and the names around an order.
final class OrderHandler: RouteHandler {
    let context: RouteContext
    let reader: RecordReader
    let catalogue: Catalogue
    /// Those that take part, this one first.
    let members: [(id: Identifier, name: String)]
    private let patients = Mutex<[String: JSONView?]>([:])

    init(context: RouteContext) throws {
        self.context = context
        reader = try context.reader
        catalogue = reader.access.testCatalogue
        let own = context.node.identity.member
        let all = try context.node.reader.directory.members().filter { $0.until == nil }
            .sorted { $0.name < $1.name }
        members = (all.filter { $0.id == own } + all.filter { $0.id != own }).map {
            ($0.id, $0.name)
        }
    }

    var caller: Caller { reader.request.caller }
    var notices: ResultNotices { node.resultNotices }
    var nowMs: Int64 { Int64(clamping: reader.access.clock()) }
    var departments: [Department] { Department.allCases.filter { caller.holds($0.role) } }

    /// - Parameter member: `nil` for this one.
    func name(ofMember member: Identifier?) -> String {
        members.first { $0.id == member ?? reader.access.member }?.name ?? "a former member"
    }

    /// What somebody is called at their own member.
    func name(ofPerson person: Identifier) async throws -> String? {
        try await name(of: person, isOwn: false) ?? reader.access.listings.name(of: person)
    }

    /// A Patient; `nil` where the caller may not read it, or it has not arrived.
    func patient(_ id: String?) async throws -> JSONView? {
        guard let id else { return nil }
        if let known = patients.withLock({ $0[id] }) { return known }
        let found = try reader.referenced(type: "Patient", id: id)
        let patient = try await reader.opened(all: found.map { [$0] } ?? []).first
            .map { try reader.access.withDeath($0.parsed()) }
        patients.withLock { $0[id] = .some(patient) }
        return patient
    }

    func patientLabel(of order: Order) async throws -> String {
        try await patient(order.patientID).map(OrderHandler.label) ?? "Patient not available"
    }

    /// "Maren Castellanos, born 3 March 1961".
    static func label(_ patient: JSONView) -> String {
        let born = patient["birthDate"]?.filled.map { ", born \(Local.date($0))" }
        let hasDied = Death(of: patient) != nil
        return (patient["name"]?.humanName ?? "Unnamed patient") + (born ?? "")
            + (hasDied ? ", deceased" : "")
    }

    /// "Dr. Lindqvist, Clinic".
    func requesterLabel(of order: Order) async throws -> String {
        var name = order.resource.reference("requester")?.display
        if name == nil {
            var local: Identifier?
            do { local = try await order.requester(in: records) } catch let error as NodeError {
                // The order's first version may be unreadable while this one is not.
                FailureLog.note("reading an order's requester", error)
            }
            if let person = local ?? order.stored.sidecar.origin?.requester {
                name = try await self.name(ofPerson: person)
            }
        }
        return [name, self.name(ofMember: order.custodian)].compactMap { $0 }
            .joined(separator: ", ")
    }

    func performerLabel(of order: Order) throws -> String {
        if try reader.orders.isPerformedHere(order) { return name(ofMember: nil) }
        let performers = order.resource.references("performer")
        if order.custodian == nil,
            let member = try performers.compactMap(reader.orders.member).first
        {
            return name(ofMember: member)
        }
        return performers.compactMap(\.display).first ?? "Not stated"
    }

    /// Why other members' results about a Patient may be missing, in sentences.
    func gaps(about patient: Identifier) async throws -> [String] {
        let missing = try await reader.missing.members(asking: patient).map(\.sentence)
        guard missing.isEmpty, let problem = reader.withheldCopies else { return missing }
        return [ConsolePage.sentence(problem.message)]
    }

    /// "25 minutes ago".
    func age(_ ms: Int64) -> String {
        let age = Duration.milliseconds(max(0, nowMs - ms))
        switch age {
        case ..<Duration.minutes(2): return localized("just now")
        case ..<Duration.hours(2): return localized("\(age.wholeMinutes) minutes ago")
        case ..<Duration.days(2): return localized("\(age.wholeHours) hours ago")
        default: return localized("\(age.wholeDays) days ago")
        }
    }

    /// A test or an image that was ordered, with its results.
    func result(ofOrder id: String) async throws -> OrderResult {
        try await updateAccess(unlessReading: "ServiceRequest", id: id)
        let result = try await reader.orders.result(ofOrder: id)
        guard !result.order.departments.isEmpty else {
            throw NodeError(
                .notFound, "this ServiceRequest orders no test or image",
                hint: "open it from the patient's page")
        }
        return result
    }

    /// The department for which the caller may enter an order's result.
    func department(for order: Order) throws -> Department? {
        try reader.orders.isPerformedHere(order)
            ? order.departments.first(where: departments.contains) : nil
    }

    func mayAcknowledge(_ order: Order) async throws -> Bool {
        guard order.custodian == nil else { return false }
        if caller.holds(.practitioner) { return true }
        guard caller.holds(.nurse) else { return false }
        return try await order.requester(in: reader.records) == caller.person
    }
}
