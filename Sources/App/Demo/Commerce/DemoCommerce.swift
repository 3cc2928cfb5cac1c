import CLIKit
import CairnClient
import FHIR
import FHIRAPI
import FoundationEssentials
import Identity
import SampleData

/// Sets up the work that waits for the pharmacists, the manufacturer and the insurers.
///
/// Ids, serial numbers and idempotency keys are fixed, so a step can be repeated.
struct DemoCommerce {
    let layout: DemoLayout
    /// When the setup began, so that a step that is repeated on another day sends the same dates.
    private let start: Date

    /// The main patient at the hospital.
    static let maren = "Patient/\(SampleStory.patientID(.main, at: .hospital))"

    init(layout: DemoLayout) throws {
        self.layout = layout
        let path = "\(layout.data(.hospital))/demo-start"
        let kept = FileManager.default.contents(atPath: path)
            .flatMap { UInt64(String(decoding: $0, as: UTF8.self)) }
        let seconds = kept ?? WallClock.nowMs() / 1_000
        if kept == nil { try FileWriting.write(Array("\(seconds)".utf8), to: path) }
        start = Date(timeIntervalSince1970: Double(seconds))
    }

    func setUp() async throws {
        try await layout.step("contracts", DemoGovernance(layout: layout).activateContracts)
        try await concurrently(DemoUser.commercial) { user in
            try await catchUp(user.member, with: .hospital)
            try await layout.step("staff-\(user.label)") { try await appoint(user) }
        }
        async let insurance: Void = setUpInsurance()
        try await setUpSupplyChain()
        try await setUpPrescriptions()
        try await insurance
    }

    /// Records a person's name. A new member's administrator gets their role too, so that the
    /// member's wallet can do the member's work.
    private func appoint(_ user: DemoUser) async throws {
        let administrator = try layout.client(user.member)
        let words = user.name.split(separator: " ").map(String.init)
        let practitioner = JSONObject([
            "identifier": [user.identifier], "active": true,
            "name": [JSONObject(["family": words.last, "given": Array(words.dropLast())])],
        ])
        try await administrator.put("Practitioner", user.label, practitioner)
        let me = try await administrator.get("/api/v1/people/me")
        let hasRole = me?.items("roles").contains { $0.string == user.role } ?? false
        guard user.member != .hospital, !hasRole else { return }
        let command = PeopleCommand.grantRole(person: administrator.wallet.person, role: user.role)
        _ = try await administrator.with {
            try await $0.submit(
                command.bytes, to: "people", administrator.wallet, channel: DemoClient.channel)
        }
    }

    /// Waits until a member's node has every block that another has now.
    func catchUp(_ member: DemoMember, with other: DemoMember) async throws {
        func height(_ member: DemoMember) async throws -> UInt64 {
            try await layout.client(member).with {
                try await $0.contracts(channel: DemoClient.channel).height
            }
        }
        let target = try await height(other)
        try await waitUntil("\(member.name) lags behind \(other.name)", log: layout.log(member)) {
            try await height(member) >= target
        }
    }

    /// A FHIR dateTime, relative to the start.
    func time(hours: Int) -> String { (start + Double(hours * 3_600)).ISO8601Format() }

    /// A FHIR date, relative to the start.
    func day(_ days: Int) -> String { String(time(hours: days * 24).prefix(10)) }

    static func concept(_ system: String, _ code: String, _ text: String? = nil) -> JSONObject {
        JSONObject(["coding": [JSONObject(["system": system, "code": code])], "text": text])
    }

    static func reference(_ target: String) -> JSONObject { JSONObject(["reference": target]) }
}

extension DemoUser {
    /// The FHIR Identifier of their account.
    var identifier: JSONObject { JSONObject(["system": "urn:cairn:person", "value": person]) }
}

extension DemoClient {
    /// Writes a resource with a fixed id.
    func put(_ type: String, _ id: String, _ members: JSONObject) async throws {
        var resource = JSONObject(["resourceType": type, "id": id])
        resource.add(contentsOf: members)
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
