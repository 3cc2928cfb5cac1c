@testable import Abroad
import BridgesContract
import CairnKit
import Foundation
@testable import ChannelTestSupport
@testable import NodeTestSupport
import TestSupport
import Testing

/// Derived records, and what leaves the network.
extension Story {
    /// Only the medicine is labelled. The alert that quotes it must follow.
    func quoteMedicines() async throws {
        for marker in [marker("a quoted medicine"), marker("a quoted medicine", .labelled)] {
            let source = try await create(
                "MedicationStatement",
                subject + #","status":"active","medicationCodeableConcept":{"text":"Balm"}"#)
            let issue = try await create(
                "DetectedIssue",
                #""status":"final","detail":"\#(marker)","#
                    + #""implicated":[{"reference":"\#(source)"}],"#
                    + #""patient":{"reference":"Patient/\#(ada)"}"#)
            add(
                Promise(
                    marker: marker, record: source, readers: .readers(of: "MedicationStatement"),
                    shown: [(.doctor, "/fhir/\(issue)"), (.specialist, "/fhir/\(issue)")],
                    alsoIn: [issue]))
        }
    }

    func connectReceiver() async throws {
        _ = try await create(
            "Subscription",
            """
            "status":"requested","reason":"x","criteria":"Basic","channel":{"type":"rest-hook",
            "endpoint":"http://127.0.0.1:\(receiver.port)/a","payload":"application/fhir+json"}
            """)
        try await self[.privacyOfficer].approveWaitingReceivers()
    }

    func travel() async throws {
        try await network.bridge(to: abroad, named: "abroad")
        try await abroad.bridge(to: network, named: "home")
        for side in [network, abroad] {
            try await side.untilBridges("the bridge is open") {
                $0.isOpen && !$0.remote.seen.isEmpty
            }
        }
        let terms = PassTerms(
            nonce: Fresh.identifier(), provider: "Miramar@abroad", days: 9, sensitivity: [],
            patient: ada)
        let made = try await self[.ada].byOwnKey.send(
            "POST", "/api/v1/travel-passes/\(terms.id)", body: Array(JSONEncoder().encode(terms)))
        visit.code = try #require(made.json.at("code"), "\(made.text)")
        visit.page = try await abroad[0].administrator.save("/visitors", ["code": visit.code])
    }

    /// An application gets no more than its user, and no original beyond its scopes.
    private func checkApplication() async throws {
        guard step <= .objection else { return }
        let doctor = self[.doctor]
        let whole = try await doctor.application("viewer", scope: "user/*.rs")
        let path = "/fhir/Patient/\(ada)/$everything?_count=500"
        let shown = Marker.numbers(in: try await whole.get(path).bytes)
        #expect(step == .objection || shown.count > 2)
        #expect(shown.allSatisfy { readers[$0]?.contains(.doctor) == true }, "\(step)")
        let narrow = try await doctor.application("files", scope: "user/Binary.r user/Provenance.r")
        for file in files {
            #expect(try await Marker.numbers(in: narrow.get(file).bytes) == [], "\(step): \(file)")
        }
    }

    /// Nobody outside has an exemption. Her objection ends both for good.
    func checkOutside() async throws {
        try await checkApplication()
        let doctor = abroad[0].administrator
        let allowed = Set(
            promises.map(\.marker).filter {
                step < ($0.fate == .labelled ? .label : $0.fate == .moved ? .move : .objection)
            }.map(\.number))
        try await abroad.eventually("\(step): the pass shows what it may") {
            if step < .objection {
                _ = try await doctor.post("/visitors", form: ["code": visit.code])
            }
            let shown = Marker.numbers(in: try await doctor.get("/api/v1" + visit.page).bytes)
            #expect(
                promises.map(\.marker).filter { shown.subtracting(allowed).contains($0.number) }
                    .map(\.name) == [], "\(step): abroad")
            return try await step < .objection
                ? shown.count > 2
                : abroad[0].node.services[VisitorService.self].visitors.all().isEmpty
        }
        guard step <= .objection else { return }
        for patient in [ada, ben] {
            try await hospital.put(
                "Basic", patient,
                #","code":{"text":"\#(patient)-\#(step)"},"#
                    + #""subject":{"reference":"Patient/\#(patient)"}"#)
        }
        try await network.eventually("the receiver has Ben's") {
            receiver.requests.joined().contains("\(ben)-\(step)")
        }
        #expect(receiver.requests.joined().contains("\(ada)-\(step)") == (step < .objection))
    }
}

/// A new way to send or to derive fails these until it takes part.
@Suite(.features) struct BypassTests {
    /// The features that have one of these texts outside their commands.
    private func features(with texts: [String]) throws -> Set<String> {
        let root = URL(filePath: #filePath).appending(path: "../../../../../Sources/Features")
            .standardized.path
        return Set(
            try FileManager.default.subpathsOfDirectory(atPath: root).filter { name in
                guard name.hasSuffix(".swift"), !name.contains("/CLI/") else { return false }
                let source = try String(contentsOfFile: "\(root)/\(name)", encoding: .utf8)
                return source.withCString { start in texts.contains { strstr(start, $0) != nil } }
            }.map { $0.components(separatedBy: "/")[1] })
    }

    @Test func featuresWithOutboundConnectionsCheckAccess() throws {
        let connecting = try features(with: [
            "ClientBootstrap", ".outside?", "MailServer", "HTTPClient.shared", "Glibc.connect(",
            "BridgeCalls",
        ])
        let gated = try features(with: [".sending(", "access.refusal(of:"])
        // These carry ledger data or answer a token that she hands over, receive readings, or check
        // the configuration.
        #expect(
            connecting.subtracting(gated).subtracting([
                "Bridges", "CrossBorder", "Devices", "PublicAnchor", "Setup",
            ]) == [])
    }

    @Test func featuresThatDeriveRecordsAreKnownToLineage() throws {
        let written = [
            "Care": ["MedicationStatement"],
            "Models": ["Observation"],
            "Prescriptions": ["DetectedIssue", "MedicationDispense"],
            "Questionnaires": ["Observation"], "Signals": ["Observation"],
            "Spreadsheets": ["Observation"],
        ]
        let elements = ["derivedFrom", "implicated", "authorizingPrescription"].map {
            "\"\($0)\": "
        }
        #expect(try features(with: elements) == Set(written.keys))
        #expect(written.values.joined().filter { Lineage.relation(ofType: $0) == nil } == [])
    }
}
