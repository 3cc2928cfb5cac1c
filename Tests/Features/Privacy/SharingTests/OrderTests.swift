import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import Testing
import struct LedgerCore.Digest

/// Orders to another member, and what comes back.
@Suite("Orders", .features, .timeLimit(.minutes(5)))
struct OrderTests {
    @Test func aResultBelongsToTheChartInWhichItWasOrdered() async throws {
        let nodes = try await TwoNodes()
        let (hospital, laboratory) = try await nodes.parties()
        let patient = try await hospital.put("Patient", "41")
        let elsewhere = try await hospital.create("Observation", Self.finding("Patient/41"))
        try await hospital.put(
            "Organization", "lab",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(laboratory.member)"}]"#)
        // Somebody else writes it down for her.
        let doctor = Viewer(hospital.node, [.practitioner])
        try await hospital.put(
            "Practitioner", "d",
            #","identifier":[{"system":"urn:cairn:person","value":"\#(doctor.caller.person)"}]"#)
        _ = try await Self.order("draft", "draft", at: hospital)
        let order = try await Self.order("hiv", "active", at: hospital)
        _ = try await laboratory.wait(for: "ServiceRequest", order)
        #expect(try await laboratory.served("Patient", "\(patient)") != nil)
        #expect(try await laboratory.served("Observation", "\(elsewhere)") == nil)
        #expect(try await laboratory.count("ServiceRequest") == 1)
        let shares = try hospital.node.engine.state.shares(of: laboratory.member)
        let share = try #require(shares.first)
        #expect(shares.count == 1 && share.share.untilMs > TestNode.clock())

        // The report alone names the order. Another one does so by mistake.
        let result = try await laboratory.create("Observation", Self.finding("Patient/\(patient)"))
        let report = try await Self.report(
            "r", ["\(result)", "x"], on: patient, for: order, at: laboratory)
        let mistaken = try await Self.report("m", ["y"], on: patient, for: order, at: laboratory)
        func arrives(_ reference: String) async throws {
            try await Self.eventually("\(reference) arrives") {
                try await doctor.refusal(reference) == nil
            }
        }
        for reference in ["DiagnosticReport/\(report)", "Observation/\(result)"] {
            try await arrives(reference)
        }
        try await arrives("DiagnosticReport/\(mistaken)")
        #expect(try await doctor.search("Observation", "patient=41").total == 2)
        // A result of each comes after it, and after the mistake was mended.
        _ = try await Self.report("m", ["y"], on: patient, for: nil, at: laboratory)
        let other = try await laboratory.put("Observation", "y", Self.finding("Patient/\(patient)"))
        let late = try await laboratory.put("Observation", "x", Self.finding("Patient/\(patient)"))
        try await arrives("Observation/\(late)")
        try await hospital.openAllCharts()
        let colleague = Viewer(hospital.node, [.practitioner])
        #expect(try await colleague.refusal("Observation/\(result)") == nil)
        #expect(try await colleague.search("Observation", "patient=41").total == 3)

        _ = try await Self.order("hiv", "revoked", at: hospital)
        try await TwoNodes.eventually("nobody there has the order") {
            try laboratory.node.engine.state.share(share.id)?.receipt.isEmpty == false
        }
        #expect(try await laboratory.count("ServiceRequest") == 0)
        #expect(try await laboratory.served("Patient", "\(patient)") == nil)
        #expect(try await doctor.refusal("Observation/\(result)") == nil)

        // It is theirs once more, and then has more time.
        _ = try await Self.order("hiv", "active", at: hospital)
        _ = try await laboratory.wait(for: "ServiceRequest", order)
        _ = try await Self.order(
            "hiv", "active", at: hospital, #","occurrenceDateTime":"2099-01-01""#)
        try await TwoNodes.eventually("it lasts until its results may come") {
            try hospital.node.engine.state.shares(of: laboratory.member).contains {
                $0.share.untilMs > 4_070_908_800_000
            }
        }
        #expect(try await doctor.refusal("Observation/\(other)")?.code == .notFound)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// A prescription goes to the pharmacy that is to dispense it, and what it dispensed to who
    /// prescribed it.
    @Test func aDispensedMedicineReachesWhoPrescribedIt() async throws {
        let nodes = try await TwoNodes()
        let (hospital, pharmacy) = try await nodes.parties()
        let patient = try await hospital.put("Patient", "41")
        let doctor = Viewer(hospital.node, [.practitioner])
        try await hospital.put(
            "Practitioner", "d",
            #","identifier":[{"system":"urn:cairn:person","value":"\#(doctor.caller.person)"}]"#)
        try await hospital.put(
            "Organization", "pharmacy",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(pharmacy.member)"}]"#)
        let medicine =
            #","medicationCodeableConcept":{"text":"x"},"subject":{"reference":"Patient/"#
        func prescribe(_ status: String) async throws -> Identifier {
            try await hospital.put(
                "MedicationRequest", "x",
                medicine + #"41"},"status":"\#(status)","intent":"order","#
                    + #""requester":{"reference":"Practitioner/d"},"#
                    + #""dispenseRequest":{"performer":{"reference":"Organization/pharmacy"}}"#)
        }
        let prescription = try await prescribe("active")
        _ = try await pharmacy.wait(for: "MedicationRequest", prescription)
        #expect(try await pharmacy.served("Patient", "\(patient)") != nil)
        let dispensed = try await pharmacy.create(
            "MedicationDispense",
            medicine + #"\#(patient)"},"status":"completed","#
                + #""authorizingPrescription":[{"reference":"MedicationRequest/\#(prescription)"}]"#
        )
        try await Self.eventually("the doctor hears of it") {
            try await doctor.refusal("MedicationDispense/\(dispensed)") == nil
        }
        #expect(try await doctor.search("MedicationDispense", "patient=41").total == 1)
        try await hospital.openAllCharts()
        let colleague = Viewer(hospital.node, [.practitioner])
        #expect(try await colleague.refusal("MedicationDispense/\(dispensed)") == nil)
        _ = try await prescribe("stopped")
        try await Self.eventually("nobody there has the prescription") {
            try await pharmacy.served("MedicationRequest", "\(prescription)") == nil
        }
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Reports go with their results, and what names a document with that; nothing that is more
    /// sensitive than the order, or another patient's.
    @Test func orderSharesItsAttachedRecords() async throws {
        let nodes = try await TwoNodes()
        let (hospital, laboratory) = try await nodes.parties()
        try await hospital.put(
            "Organization", "lab",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(laboratory.member)"}]"#)
        for patient in ["41", "42"] { try await hospital.put("Patient", patient) }
        let upload = try FileUpload(
            hospital.records, mediaType: "text/plain",
            WriteRequest(caller: hospital.caller, reader: nil))
        try await upload.append([1, 2, 3])
        let file = try required(try await upload.finish().row).record
        func about(_ patient: String) -> String {
            #","subject":{"reference":"Patient/\#(patient)"}"#
        }
        let plain = #","status":"final","code":{"text":"x"}"#
        let attached = [
            "DocumentReference": try await hospital.put(
                "DocumentReference", "d",
                about("41") + #","status":"current","#
                    + #""content":[{"attachment":{"url":"Binary/\#(file)"}}]"#),
            "Condition": try await hospital.put(
                "Condition", "c",
                about("41") + #","evidence":[{"detail":[{"reference":"DocumentReference/d"}]}]"#),
            "Observation": try await hospital.put("Observation", "o", about("41") + plain),
            "DiagnosticReport": try await hospital.put(
                "DiagnosticReport", "r",
                about("41") + plain + #","result":[{"reference":"Observation/o"}]"#),
        ]
        let others = [
            try await hospital.put("Observation", "sensitive", Self.finding("Patient/41")),
            try await hospital.put("Observation", "another", about("42") + plain),
            try await hospital.put("Observation", "unnamed", about("41") + plain),
        ]
        // An attachment counts however many come before it.
        let first = String(repeating: #"{"reference":"Condition/c"},"#, count: 300)
        let more =
            #","reasonReference":[{"reference":"Condition/c"}],"supportingInfo":[\#(first)"#
            + #"{"reference":"DiagnosticReport/r"},{"reference":"Observation/sensitive"},"#
            + #"{"reference":"Observation/another"}]"#
        // What names a sensitive record is as sensitive, unless somebody says otherwise.
        let code =
            #","code":{"text":"x"},"meta":{"security":[{"code":"DECLASSIFYLABEL","#
            + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#
        let order = try await Self.order("x", "active", at: hospital, code: code, more)
        for (type, record) in attached { _ = try await laboratory.wait(for: type, record) }
        try await TwoNodes.eventually("the file arrives") {
            try laboratory.records.index.current(record: file) != nil
        }
        for record in others {
            #expect(try await laboratory.served("Observation", "\(record)") == nil)
        }

        // What belongs to it no more is theirs no more.
        _ = try await Self.order("x", "active", at: hospital, code: code)
        try await Self.eventually("nothing is attached") {
            for (type, record) in attached {
                if try await laboratory.served(type, "\(record)") != nil { return false }
            }
            return true
        }
        _ = try await laboratory.wait(for: "ServiceRequest", order)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Nobody shows others by an order what they may not see themselves.
    @Test func anOrderAttachesWhatItsAuthorReads() async throws {
        let nodes = try await TwoNodes()
        let (hospital, laboratory) = try await nodes.parties()
        try await hospital.put(
            "Organization", "lab",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(laboratory.member)"}]"#)
        try await hospital.put("Patient", "41")
        try await hospital.put("Observation", "o", Self.finding("Patient/41"))
        let read = try await hospital.records.read(type: "Patient", id: "41", for: .rule)
        let person = hospital.caller.person
        let source = Digest.sha256(person.bytes)
        try hospital.node.access.rules.put(
            [AccessRule(.objection, source: source, .init(.people([person])))], from: source,
            about: try #require(read.sidecar.patient))
        let more = #","supportingInfo":[{"reference":"Observation/o"}]"#
        for id in ["first", "second"] {
            let order = try await Self.order(id, "active", at: hospital, more)
            _ = try await laboratory.wait(for: "ServiceRequest", order)
        }
        // All of the first one was opened before anything of the second one.
        #expect(try hospital.node.engine.state.shares(of: laboratory.member).count == 2)
        try await nodes.stop()
    }

    /// The correction applies even if the clock ran ahead before.
    @Test func correctingAnOrdersPatientUnsharesTheWrongOne() async throws {
        let nodes = try await TwoNodes()
        let (hospital, laboratory) = try await nodes.parties()
        try await hospital.put(
            "Organization", "lab",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(laboratory.member)"}]"#)
        let mistaken = try await hospital.put("Patient", "41")
        let meant = try await hospital.put("Patient", "42")
        _ = try await Self.order("x", "active", at: hospital)
        _ = try await laboratory.wait(for: "Patient", mistaken)
        // Long enough for another look.
        nodes.clocks.set(firstMs: 100_000, secondMs: 0)
        try await Task.sleep(for: .seconds(2))
        nodes.clocks.set(firstMs: 0, secondMs: 0)
        _ = try await Self.order("x", "active", at: hospital, about: "42")
        _ = try await laboratory.wait(for: "Patient", meant)
        try await Self.eventually("the other one goes") {
            try await laboratory.served("Patient", "\(mistaken)") == nil
        }
        try await nodes.stop()
    }

    /// Has a doctor order something of the laboratory.
    private static func order(
        _ id: String, _ status: String, at hospital: SharingParty, about patient: String = "41",
        code: String = OrderTests.hiv, _ more: String = ""
    ) async throws -> Identifier {
        try await hospital.put(
            "ServiceRequest", id,
            #","status":"\#(status)","intent":"order","#
                + #""subject":{"reference":"Patient/\#(patient)"},"#
                + #""requester":{"reference":"Practitioner/d"},"#
                + #""performer":[{"reference":"Organization/lab"}]\#(code)\#(more)"#)
    }

    /// Has the laboratory report results, also such as are yet to come.
    private static func report(
        _ id: String, _ results: [String], on patient: Identifier, for order: Identifier?,
        at laboratory: SharingParty
    ) async throws -> Identifier {
        let basis = order.map { #","basedOn":[{"reference":"ServiceRequest/\#($0)"}]"# } ?? ""
        let named = results.map { #"{"reference":"Observation/\#($0)"}"# }.joined(separator: ",")
        return try await laboratory.put(
            "DiagnosticReport", id,
            finding("Patient/\(patient)") + basis + #","result":[\#(named)]"#)
    }

    private static func eventually(
        _ what: String, _ condition: () async throws -> Bool
    ) async throws {
        let end = ContinuousClock.now + .seconds(20)
        while try await !condition() {
            guard ContinuousClock.now < end else { throw TwoNodes.Late(what: what) }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Sensitive, so that no share and no relationship lets it through.
    private static let hiv =
        #","code":{"coding":[{"system":"http://loinc.org","code":"7917-8"}]}"#

    private static func finding(_ subject: String) -> String {
        #","status":"final","subject":{"reference":"\#(subject)"}\#(hiv)"#
    }
}
