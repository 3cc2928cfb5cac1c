import CairnKit

/// The body of a CDS Hooks 2.0 call for the `order-sign` hook.
struct OrderSignRequest {
    let patientID: String
    /// The ServiceRequests that ask for a test or an image. Other drafts are not this service's.
    let drafts: [(id: String?, test: RequestedTest)]

    static let hook = "order-sign"
    /// Clients may send prefetched data that this service did not ask for.
    static let bodyBytesMax = 1024 * 1024
    /// More than an admission's order set has.
    static let draftsMax = 100

    init(_ body: [UInt8], _ catalogue: Catalogue) throws {
        let root: JSONView
        do { root = try JSONDocument(parsing: body).root } catch {
            throw NodeError(.badRequest, "the body is not valid JSON: \(error)")
        }
        func refusal(_ field: String, _ expected: String) -> NodeError {
            NodeError(
                .badRequest, "\(field) must be \(expected)",
                hint: "send a CDS Hooks 2.0 request for the \(OrderSignRequest.hook) hook")
        }
        guard root.kind == .object else { throw refusal("the body", "a JSON object") }
        guard root["hook"]?.string == OrderSignRequest.hook else {
            throw refusal("hook", "\"\(OrderSignRequest.hook)\"")
        }
        guard root["hookInstance"]?.filled != nil else {
            throw refusal("hookInstance", "a string that identifies this call")
        }
        guard let context = root["context"], context.kind == .object else {
            throw refusal("context", "an object with userId, patientId and draftOrders")
        }
        guard context["userId"]?.filled != nil else {
            throw refusal("context.userId", "a reference such as Practitioner/7")
        }
        guard let patient = context["patientId"]?.filled,
            case .relative(_, patient, nil) = ReferenceTarget("Patient/\(patient)")
        else { throw refusal("context.patientId", "the id of a Patient, without its type") }
        guard let bundle = context["draftOrders"], bundle["resourceType"]?.string == "Bundle",
            bundle["entry"].map({ $0.kind == .array }) ?? true
        else { throw refusal("context.draftOrders", "a FHIR Bundle") }
        let entries = bundle.items("entry")
        guard entries.count <= OrderSignRequest.draftsMax else {
            throw refusal("context.draftOrders", "at most \(OrderSignRequest.draftsMax) orders")
        }
        patientID = patient
        drafts = try entries.enumerated().compactMap { place, entry in
            let field = "context.draftOrders.entry[\(place)].resource"
            guard let draft = entry["resource"], let type = draft["resourceType"]?.string else {
                throw refusal(field, "a FHIR resource")
            }
            guard type == "ServiceRequest", !draft.isNegated else { return nil }
            if let subject = draft.reference("subject")?.id(ofType: "Patient"), subject != patient {
                throw refusal("\(field).subject", "the Patient of context.patientId")
            }
            return RequestedTest(draft: draft, catalogue).map { (draft["id"]?.filled, $0) }
        }
    }
}
