import FHIR
import HL7v2
@testable import NodeTestSupport
import TestSupport
import Testing

@Suite(.features) struct OfflineInterfaceTests {
    @Test(arguments: Soak.variants(["lab"], more: [MLLPSettings.implicitName]))
    func aSystemOnSiteGetsEachChangeOnce(name: String) async throws {
        try await TestNetwork.with(["Laboratory"]) { other in
            let laboratory = other[0].administrator
            try await Feed.with(other[0].node, laboratory.mllp) { feed in
                try await TestNetwork.with(["Hospital", "Clinic"]) { network in
                    try await outage(name, network, laboratory, feed)
                }
            }
        }
    }

    private func outage(
        _ name: String, _ network: TestNetwork, _ laboratory: TestPerson, _ feed: Feed
    ) async throws {
        let clinic = network[1]
        var settings = clinic.administrator.mllp
        settings.name = name
        settings.topics = [.adt, .orders, .results]
        func order(_ id: String, _ status: String) async throws {
            try await clinic.put(
                "ServiceRequest", id,
                #","status":"\#(status)","intent":"order","code":{"text":"\#(id)"},"#
                    + #""subject":{"reference":"Patient/p"}"#)
        }
        func sending(total: Int, last: String, _ writes: () async throws -> Void) async throws {
            let sender = try InterfaceSender(
                to: ("127.0.0.1", feed.port), settings, as: clinic.administrator.id,
                node: clinic.node, logger: Feed.logger)
            try await Feed.running(sender) {
                try await writes()
                try await laboratory.wait("/fhir/ServiceRequest", for: last)
                try await clinic.administrator.wait(
                    "/api/v1/hl7v2/interfaces", for: #""delivered":\#(total)"#)
            }
            try await laboratory.wait("/api/v1/hl7v2/interfaces", for: #""stored":\#(total)"#)
        }
        try await network.takeOffline(clinic)
        try await clinic.put("Patient", "before-the-interface", #","name":[{"family":"Old"}]"#)
        try await sending(total: 2, last: "Swab") {
            // What the laboratory sends is stored, and a named interface does not send it back.
            if name != MLLPSettings.implicitName {
                try await Feed.with(clinic.node, settings) {
                    try await $0.send(
                        Messages.text("ORU^R01", Messages.patient, "OBR|1||F1|GTT", "OBX|1|NM|N||1")
                    )
                }
                #expect(try await clinic.administrator.find("DiagnosticReport").count == 1)
            }
            try await clinic.put("Patient", "p", #","name":[{"family":"Quist"}]"#)
            try await order("Swab", "active")
        }
        try await network.restart(clinic)
        try await sending(total: 3, last: "revoked") { try await order("Swab", "revoked") }
        try await order("Unsent", "active")
        try await network.bringOnline(clinic)
        try await sending(total: 5, last: "Online") { try await order("Online", "active") }
        #expect(try await laboratory.find("ServiceRequest?status=active").count == 2)
    }
}
