import CairnKit
import ClaimRules

/// Answers the API and the pages of insurance. The service decides what the caller sees.
struct InsuranceHandler: RouteHandler {
    let context: RouteContext
    let caller: Caller
    let reader: RecordReader

    init(context: RouteContext) throws {
        self.context = context
        caller = try context.caller
        reader = try context.reader
    }

    var service: InsuranceService { node.insurance }
    /// The path's argument.
    var id: String { call.argument(0) }

    // MARK: FHIR operations

    func checkEligibility() async throws -> Response {
        try await operation(taking: ["insurer"]) {
            try await service.planCatalogue.eligibility(
                reader, $0, insurer: $1, base: call.serverBase)
        }
    }

    func operation(
        taking names: Set<String>, _ run: ([UInt8], _ insurer: String?) async throws -> [UInt8]
    )
        async throws -> Response
    {
        let query = try call.fhirParameters()
        try query.requireOnly(names)
        try ContentNegotiation.requireJSONBody(call)
        let json = try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax) {
            try await run($0, query.value("insurer"))
        }
        return .json(json, isFHIR: true)
    }

    // MARK: Claims

    func claims() async throws -> ClaimList {
        let views = try await service.viewer.claims(
            reader, about: service.viewer.subjects(parameters.value("patient"), reader),
            status: statuses(), after: after(), limit: count())
        let last = try views.count < count() ? nil : views.last?.place
        return ClaimList(claims: views.map(ClaimDocument.init), next: last?.cursor)
    }

    func read() async throws -> Response {
        try await step { (_: NoBody) in try await service.viewer.claim(reader, id) }
    }

    func decide() async throws -> Response {
        try await step { try await service.settler.decide(reader, id, review($0)) }
    }

    func pay() async throws -> Response {
        try await step { (body: PaymentRequest) in
            try await service.settler.pay(
                reader, id, reference: body.reference ?? "", amount: body.amount)
        }
    }

    func reopen() async throws -> Response {
        try await step { (body: ReopeningRequest) in
            try await service.reverser.reopen(reader, id, note: body.note ?? "")
        }
    }

    func refund() async throws -> Response {
        try await step { (body: PaymentRequest) in
            try await service.reverser.refund(
                reader, id, reference: body.reference ?? "", amount: body.amount)
        }
    }

    func confirm() async throws -> Response {
        try await step { (_: NoFields) in try await service.viewer.confirmPayment(reader, id) }
    }

    func cancel() async throws -> Response {
        try await step { (_: NoFields) in try await service.viewer.cancel(reader, id) }
    }

    func object(isDispute: Bool) async throws -> Response {
        try await step { (body: StatementRequest) in
            try await service.viewer.object(reader, id, text: body.text ?? "", isDispute: isDispute)
        }
    }

    func proof() async throws -> Response {
        try requireNoQuery()
        let proof = try await service.viewer.proof(reader, id, number: Int(call.argument(1)) ?? -1)
        return .bytes(proof, mediaType: Response.octets)
    }

    /// Answers with the whole claim. `Endpoint.json` would re-encode its resources' decimals.
    private func step<Input: Decodable>(_ run: (Input) async throws -> ClaimView) async throws
        -> Response
    {
        try requireNoQuery()
        let view = try await call.json(
            Input.self, limitBytes: InsurancePlan.bytesMax, ignoring: .missingBody, run)
        return .json(try ClaimDocument.bytes(of: view), isFHIR: false)
    }

    private func count() throws -> Int {
        guard let count = Int(try parameters.value("count") ?? "100"),
            (1...ClaimViewer.listMax).contains(count)
        else { throw NodeError(.badRequest, "count must be from 1 to \(ClaimViewer.listMax)") }
        return count
    }

    private func after() throws -> CasePlace? {
        guard let cursor = try parameters.value("after") else { return nil }
        guard let place = CasePlace(cursor: cursor) else {
            throw NodeError(.badRequest, "after must be the next of an earlier answer")
        }
        return place
    }

    private func statuses() throws -> Set<ClaimStatus> {
        try (parameters.value("status") ?? "").split(separator: ",").reduce(into: []) { all, word in
            if word == "queue" { return all.formUnion(ClaimStatus.queue) }
            guard let status = ClaimStatus(rawValue: String(word)) else {
                let words = ClaimStatus.allCases.map(\.rawValue).joined(separator: ", ")
                throw NodeError(.badRequest, "status must be queue, \(words)")
            }
            all.insert(status)
        }
    }

    /// The officer's decision, with amounts in the claim's currency.
    private func review(_ body: DecisionRequest) async throws -> OfficerReview {
        let currency = try await service.viewer.claim(reader, id).adjudication?.currency ?? ""
        func minor(_ text: String) throws -> Int64 {
            try readable { try Money(typed: text, currency: currency).minor }
        }
        var review = OfficerReview(
            benefitMax: try body.amount.map(minor), allowsAll: body.asBilled ?? false,
            isDenial: body.approve == false, note: body.note ?? "")
        for (key, value) in body.lines ?? [:] {
            guard let line = Int(key), let amount = value.wrappedValue else {
                throw NodeError(.badRequest, #"lines must look like {"1": "80.00"}"#)
            }
            review.amounts[line] = try minor(amount)
        }
        return review
    }

    // MARK: Plans and policies

    func insurers() throws -> InsurerList {
        InsurerList(
            insurers: try service.parties.insurers().map { .init(id: "\($0.id)", name: $0.name) })
    }

    func plans() async throws -> Response {
        try parameters.requireOnly(["insurer"])
        let plans = try await service.planCatalogue.plans(
            reader, insurer: parameters.value("insurer"))
        let all = JSONValue.keeping(try plans.map { try JSONDocument(parsing: $0.json).root })
        return .json(JSONObject(["plans": all]).bytes, isFHIR: false)
    }

    func savePlan() async throws -> Response {
        try requireNoQuery()
        let json = try await call.body.collect(limitBytes: InsurancePlan.bytesMax) {
            try await service.planCatalogue.savePlan(reader, $0).json
        }
        return .json(json, isFHIR: false)
    }

    func policies() async throws -> PolicyList {
        let views = try await service.policyRegister.policies(
            reader, patient: parameters.value("patient"), after: after(), limit: count())
        var next: String?
        if try views.count == count(), let last = views.last {
            next = CasePlace(try service.ledger.entry(last.id, isPolicy: true)).cursor
        }
        return PolicyList(policies: views.map(PolicyDocument.init), next: next)
    }

    func request(_ body: NewPolicyRequest) async throws -> PolicyDocument {
        PolicyDocument(try await service.policyRegister.requestPolicy(reader, body))
    }

    func policy() async throws -> PolicyDocument {
        .init(try await service.policyRegister.policy(reader, id))
    }
    func issue() async throws -> PolicyDocument {
        .init(try await service.policyRegister.issuePolicy(reader, id))
    }
    func end() async throws -> PolicyDocument {
        .init(try await service.policyRegister.endPolicy(reader, id))
    }
}
