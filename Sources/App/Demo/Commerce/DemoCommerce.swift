import CairnKit
import FoundationEssentials
import SampleData

/// Sets up the work that waits for the pharmacists, the manufacturer and the insurers.
///
/// Ids, serial numbers and idempotency keys are fixed, so a step can be repeated.
struct DemoCommerce: DemoSetup {
    let layout: DemoLayout
    let start: Date

    /// The main patient at the hospital.
    static let maren = "Patient/\(SampleStory.patientID(.main, at: .hospital))"

    init(layout: DemoLayout) throws {
        self.layout = layout
        start = try layout.start()
    }

    func setUp() async throws {
        try await concurrently(DemoUser.commercial) { user in
            try await catchUp(user.member, with: .hospital)
            try await layout.step("staff-\(user.label)") { try await recordName(of: user) }
        }
        async let insurance: Void = setUpInsurance()
        try await setUpSupplyChain()
        try await setUpPrescriptions()
        try await insurance
    }
}

extension DemoUser {
    /// The FHIR Identifier of their account.
    var identifier: JSONObject { .identifier("urn:cairn:person", person) }
}

extension DemoClient {
    /// Writes a resource with a fixed id.
    func put(_ type: String, _ id: String, _ members: JSONObject) async throws {
        let resource = JSONObject.resource(type, id: id, members)
        try await send(.put, "/fhir/\(type)/\(id)", resource.bytes, as: "application/fhir+json")
    }

    /// Posts to a route below `/api/v1`.
    @discardableResult
    func post(
        _ path: String, _ members: KeyValuePairs<String, (any JSONWritable)?>, key: String? = nil
    ) async throws -> JSONView {
        try await send(
            .post, "/api/v1/\(path)", JSONObject(members).bytes, as: "application/json",
            idempotencyKey: key.map { "demo-\($0)" })
    }
}
