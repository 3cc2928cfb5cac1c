import ClientKit
import FHIR
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import Ordering
import Synchronization
import Testing

/// A clinic that takes offline writes, with a patient. It is offline while the hospital is down.
struct OfflineSite {
    let network: TestNetwork
    let doctor, officer, ada: TestPerson

    var hospital: TestMember { network[0] }
    var clinic: TestMember { network[1] }
    /// As a form sends it.
    var now: String { Instant.format(Int64(network.nowMs)).prefix(16) + ":00+00:00" }

    static func with(_ body: (OfflineSite) async throws -> Void) async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let clinic = network[1]
            try await body(
                OfflineSite(
                    network: network, doctor: clinic.enrol(.practitioner, name: "Dr Vale"),
                    officer: clinic.enrol(.privacyOfficer),
                    ada: clinic.enrolPatient(
                        "ada",
                        #","name":[{"family":"Reed","given":["Ada"]}],"birthDate":"1980-02-03""#,
                        identifiers: #",{"system":"urn:oid:1.2.3","value":"4711"}"#)))
        }
    }

    func cut() async throws {
        try await network.stop(hospital)
        try await doctor.wait("/readyz", for: "offline since")
    }

    /// - Parameter unseen: a command about people that the clinic's administrator sent just before
    ///   the cut, and whose block the clinic gets only now.
    func reconnect(unseen: [PeopleCommand] = []) async throws {
        try await reconnect(unseen: unseen.map(\.bytes), to: "people", by: clinic.administrator)
    }

    func reconnect(unseen: [[UInt8]], to contract: String, by author: TestPerson) async throws {
        let engine = clinic.node.engine
        let key = engine.stampKey
        try await network.stop(clinic)
        try await network.start(hospital)
        for command in unseen {
            let intent = try StampedIntent(
                contract: contract, command: command, channel: engine.channel,
                wallet: author.wallet, nowMs: network.nowMs, nonce: Fresh.identifier()
            )
            let transaction = try UnverifiedTransaction(
                intentBytes: intent.intentBytes, stamps: intent.stamps, attachment: Attachment())
            let submission = try Submission(
                network: engine.network, node: engine.node, transactions: [transaction],
                signingWith: key)
            try await hospital.node.engine.ordering.submit(submission.bytes, from: clinic.id.bytes)
            try await network.eventually("it is ordered") {
                try hospital.node.reader.leaf(of: intent.id) != nil
            }
        }
        try await network.start(clinic)
        try await officer.wait("/readyz", for: "outbox: 0 waiting")
    }

    /// Ada's consent or objection, to a member's staff.
    func sign(_ type: String, to member: TestMember) async throws -> Digest {
        let actor =
            #"{"reference":{"identifier":{"system":"urn:cairn:member","value":"\#(member.id)"}}}"#
        let prepared = try await ada.post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/ada"},"#
                + #""provision":{"type":"\#(type)","actor":[\#(actor)]}}"#)
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self,
            from: try #require(try prepared.json.at("command").flatMap(Hex.decode)),
            what: "command", limitBytes: WireLimit.intentBytes)
        return try await ada.stamp("basis", Wire.encode(command))
    }

    /// Writes a resource about Ada.
    func write(_ type: String, _ id: String, _ more: String = "") async throws {
        let reply = try await doctor.put(
            "/fhir/\(type)/\(id)",
            json: #"{"resourceType":"\#(type)","id":"\#(id)","#
                + #""subject":{"reference":"Patient/ada"}\#(more)}"#)
        try #require([200, 201].contains(reply.status), "\(reply.text)")
    }
}
