import FHIR
import Foundation
import HL7v2
import HL7v2Parser
import LedgerCore
@testable import NodeTestSupport
import Testing

/// A laboratory's node sends its results to a clinic's, by TLS with a certificate on each side.
@Suite(.features) struct HL7ResultSenderTests {
    private struct KeyPair {
        let certificate: [UInt8]
        let key: [UInt8]

        init(_ folder: TestFolder) throws {
            let path = "\(folder.path)/\(UUID().uuidString)"
            let command =
                "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test "
                + "-addext subjectAltName=IP:127.0.0.1 -keyout \(path).key -out \(path).pem"
            let process = Process()
            process.executableURL = URL(filePath: "/usr/bin/openssl")
            process.arguments = command.components(separatedBy: " ")
            process.standardError = FileHandle.nullDevice
            try process.run()
            process.waitUntilExit()
            certificate = Array(try Data(contentsOf: URL(filePath: path + ".pem")))
            key = Array(try Data(contentsOf: URL(filePath: path + ".key")))
        }

        func settings(trusting server: KeyPair? = nil) throws -> MLLPSettings {
            var settings = MLLPSettings()
            try settings.setIdentity(chain: certificate, key: key)
            if let server { try settings.setAuthorities(server.certificate) }
            return settings
        }
    }

    @Test func resultsAreSentUntilTheyAreAcknowledged() async throws {
        let folder = try TestFolder()
        let server = try KeyPair(folder)
        let client = try KeyPair(folder)
        let stranger = try KeyPair(folder)
        try await TestNetwork.with(["Laboratory", "Clinic"]) { network in
            let laboratory = network.members[0]
            let clinic = network.members[1]
            let account = try await clinic.enrol(.laboratoryTechnician)
            var listening = try server.settings()
            try listening.addSender(client.certificate, as: account.id)
            try await Feed.with(clinic.node, listening) { feed in
                let address = (host: "127.0.0.1", port: feed.port)
                func sender(_ keys: KeyPair) throws -> InterfaceSender {
                    try InterfaceSender(
                        to: address, try keys.settings(trusting: server),
                        as: laboratory.administrator.id,
                        node: laboratory.node, logger: Feed.logger)
                }
                // Its certificate is refused, so the result waits for the next start.
                try await Feed.running(try sender(stranger)) {
                    try await report("final", "5.10", at: laboratory)
                    for settings in [MLLPSettings(), try stranger.settings(trusting: server)] {
                        await #expect(throws: (any Error).self) {
                            try await MLLPClient.with(address, settings) {
                                try await $0.send(
                                    Array(Messages.text("ADT^A04", Messages.patient).utf8))
                            }
                        }
                    }
                }
                let doctor = clinic.administrator
                #expect(try await doctor.find("Patient").isEmpty)
                try await Feed.running(try sender(client)) {
                    try await doctor.wait(
                        "/fhir/Observation?patient.identifier=urn:oid:1.2.3%7C7", for: "5.10")
                    // Results go in order, so this one would arrive before the correction.
                    try await Feed.with(laboratory.node, laboratory.administrator.mllp) {
                        try await $0.send(
                            Messages.text(
                                "ORU^R01", Messages.patient, "OBR|1||F1|GTT", "OBX|1|NM|N||1"))
                    }
                    try await report("corrected", "4.9", at: laboratory)
                    try await doctor.wait("/fhir/Observation?status=corrected", for: "4.9", "a|b")
                }
                #expect(
                    try await doctor.find("DiagnosticReport").map { $0.at("status") } == [
                        "corrected"
                    ])
                let authors = try await doctor.find("Provenance").map {
                    $0.at("agent.who.identifier.value")
                }
                #expect(Set(authors) == ["\(account.id)"])
            }
        }
    }

    private func report(_ status: String, _ value: String, at member: TestMember) async throws {
        let common =
            #","status":"\#(status)","subject":{"reference":"Patient/p"},"#
            + #""code":{"coding":[{"system":"http://loinc.org","code":"2823-3"}]}"#
        try await member.put(
            "Patient", "p",
            #","identifier":[{"system":"urn:oid:1.2.3","value":"7"}],"name":[{"family":"Öz"}]"#)
        try await member.put(
            "Observation", "o",
            common + #","valueQuantity":{"value":\#(value)},"note":[{"text":"a|b"}]"#)
        try await member.put(
            "DiagnosticReport", "r", common + #","result":[{"reference":"Observation/o"}]"#)
    }
}
