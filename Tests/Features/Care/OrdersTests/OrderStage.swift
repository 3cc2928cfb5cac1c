import FHIR
import LedgerCore
@testable import NodeTestSupport

/// A hospital that has Patient/41, an adult woman, and a clinic.
struct OrderStage {
    let network: TestNetwork

    var hospital: TestMember { network[0] }
    var clinic: TestMember { network[1] }

    /// Markup that every page must show as text.
    static let markup = "<img src=x>"

    static func with(_ body: (OrderStage) async throws -> Void) async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            try await network[0].put(
                "Patient", "41",
                #","name":[{"text":"Ada \#(markup)"}],"gender":"female","birthDate":"1970-01-02""#)
            try await body(OrderStage(network: network))
        }
    }

    /// Now, as a form sends it.
    var now: String { Instant.format(Int64(network.nowMs)).prefix(19) + "Z" }

    func daysAgo(_ days: Int64) -> String {
        Instant.format(Int64(network.nowMs) - days * 86_400_000)
    }
}

extension TestMember {
    /// Enrols somebody, with a Practitioner that has their name and mail address.
    func staff(_ role: Role, _ name: String) async throws -> TestPerson {
        let one = try await enrol(role)
        try await put(
            "Practitioner", "\(one.id)",
            one.identifier + #","name":[{"text":"\#(name)"}],"#
                + #""telecom":[{"system":"email","value":"\#(one.id)@home.example"}]"#)
        return one
    }
}

extension TestPerson {
    /// Orders for Patient/41.
    func order(_ test: String, at performer: TestMember, _ more: [String: String] = [:])
        async throws -> TestReply
    {
        let fields = ["test": test, "priority": "routine", "performer": "\(performer.id)"]
        return try await post("/new-order/41", form: fields.merging(more) { $1 })
    }

    /// Posts the result form of an order, as it is now.
    func report(_ order: String, _ fields: [String: String]) async throws -> TestReply {
        let seen = try await get(order + "/result").value("seen")
        return try await post(
            order + "/result", form: fields.merging(["seen": seen]) { first, _ in first })
    }
}
