import CairnKit

/// The JSON API of claims and policies. Amounts are decimal strings.
enum InsuranceRoutes {
    static let claims = Route<NoBody, ClaimList>(.get, "/api/v1/claims")
    static let claim = Route<NoBody, ClaimDocument>(.get, "/api/v1/claims/{id}")
    static let decide = Route<DecisionRequest, ClaimDocument>(.post, claim.pattern + "/decision")
    static let pay = Route<PaymentRequest, ClaimDocument>(.post, claim.pattern + "/payment")
    static let reopen = Route<ReopeningRequest, ClaimDocument>(.post, claim.pattern + "/reopening")
    static let refund = Route<PaymentRequest, ClaimDocument>(.post, claim.pattern + "/refund")
    static let confirm = Route<NoFields, ClaimDocument>(.post, claim.pattern + "/confirmation")
    static let cancel = Route<NoFields, ClaimDocument>(.post, claim.pattern + "/cancellation")
    static let appeal = Route<StatementRequest, ClaimDocument>(.post, claim.pattern + "/appeal")
    static let dispute = Route<StatementRequest, ClaimDocument>(.post, claim.pattern + "/dispute")

    static let insurers = Route<NoBody, InsurerList>(.get, "/api/v1/insurers")
    static let policies = Route<NoBody, PolicyList>(.get, "/api/v1/policies")
    static let request = Route<NewPolicyRequest, PolicyDocument>(.post, "/api/v1/policies")
    static let policy = Route<NoBody, PolicyDocument>(.get, "/api/v1/policies/{id}")
    static let issue = Route<NoFields, PolicyDocument>(.post, policy.pattern + "/issue")
    static let end = Route<NoFields, PolicyDocument>(.post, policy.pattern + "/end")
    /// Plans are passed on byte for byte, so they have no Codable type.
    static let plansPath = "/api/v1/insurance-plans"
}

/// The body of a step that takes no options. One that was ignored would change its meaning.
struct NoFields: Codable, Sendable {
    init() {}

    init(from decoder: any Decoder) throws {
        guard try [String: Lenient](from: decoder).isEmpty else {
            throw NodeError(.badRequest, "the body must be a JSON object with no fields")
        }
    }
}

struct DecisionRequest: Codable, Sendable {
    var approve, asBilled: Bool?
    /// Allowed amounts by line number.
    var lines: [String: Lenient]?
    @Lenient var amount: String?
    @Lenient var note: String?
}

extension DecisionRequest {
    /// Refuses `null` for the first three fields, since their absence approves the claim.
    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        func present<Value: Decodable>(_ key: CodingKeys) throws -> Value? {
            fields.contains(key) ? try fields.decode(Value.self, forKey: key) : nil
        }
        self.init(
            approve: try present(.approve), asBilled: try present(.asBilled),
            lines: try present(.lines),
            amount: try fields.decode(Lenient.self, forKey: .amount).wrappedValue,
            note: try fields.decode(Lenient.self, forKey: .note).wrappedValue)
    }
}

struct PaymentRequest: Codable, Sendable {
    @Lenient var reference: String?
    @Lenient var amount: String?
}

struct ReopeningRequest: Codable, Sendable { @Lenient var note: String? }

struct StatementRequest: Codable, Sendable { @Lenient var text: String? }

/// What staff at the patient's member ask an insurer for.
struct NewPolicyRequest: Codable, Sendable {
    /// `Patient/41` or `41`.
    @Lenient var patient: String?
    /// A member's name or id.
    @Lenient var insurer: String?
    @Lenient var plan: String?
    /// The first and the last day, as `YYYY-MM-DD`; by default from today, with no end.
    @Lenient var start: String?
    @Lenient var end: String?
}

struct InsurerList: Codable, Sendable {
    struct Insurer: Codable, Sendable { let id, name: String }

    let insurers: [Insurer]
}

struct ClaimList: Codable, Sendable {
    let claims: [ClaimDocument]
    /// If the page is full, the `after` of the next one.
    let next: String?
}

struct PolicyList: Codable, Sendable {
    let policies: [PolicyDocument]
    /// If the page is full, the `after` of the next one.
    let next: String?
}
