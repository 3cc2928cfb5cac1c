import FHIR
import Foundation
import LedgerCore
@testable import NodeTestSupport
import TestSupport
import Testing

/// A hospital and a clinic that have stored the same history in each `Twin.Change`.
struct TwinStage {
    let network: TestNetwork
    let doctor, nurse, pharmacist, clerk: TestPerson
    private(set) var twins: [Twin] = []

    var hospital: TestMember { network[0] }
    var clinic: TestMember { network[1] }

    subscript(change: Twin.Change) -> Twin { twins[change.rawValue] }

    init(_ network: TestNetwork, _ random: inout SeededGenerator) async throws {
        self.network = network
        doctor = try await network[0].enrol(.practitioner, name: "Dr. Hale")
        nurse = try await network[0].enrol(.nurse)
        pharmacist = try await network[0].enrol(.pharmacist)
        clerk = try await network[0].enrol(.registrationClerk)
        for change in Twin.Change.allCases {
            let twin = Twin(change: change, account: try await hospital.enrol(.patient))
            try await register(twin, &random)
            try await store(twin, &random)
            twins.append(twin)
        }
        try await decide("merge", self[.merged].duplicate, self[.merged].id)
        let shared = self[.shared]
        let isMergedFirst = Bool.random(using: &random)
        if isMergedFirst { try await decide("merge", shared.third, shared.duplicate, at: clinic) }
        try await clinic.share(patient: shared.duplicate, with: hospital)
        if !isMergedFirst { try await decide("merge", shared.third, shared.duplicate, at: clinic) }
        try await waitForSharedFacts(without: [])
    }

    /// Waits until the hospital has the shared twin's facts, apart from some.
    func waitForSharedFacts(without absent: Set<Int>) async throws {
        let shared = self[.shared]
        try await network.eventually("the clinic's records have arrived, without \(absent)") {
            let all = try await doctor.page("/fhir/Patient/\(shared.id)/$everything?_count=200")
            return shared.facts(in: all) == Set(shared.history.indices).subtracting(absent)
        }
    }

    /// Merges or unlinks two Patients, by default the hospital's.
    func decide(_ action: String, _ patient: String, _ other: String, at member: TestMember? = nil)
        async throws
    {
        let reply = try await (member ?? hospital).administrator.post(
            "/api/v1/patient-links",
            json: #"{"action":"\#(action)","patient":"\#(patient)","other":"\#(other)"}"#)
        try #require(reply.status == 200, "\(reply.text)")
    }

    /// A Patient's elements.
    func demographics(_ twin: Twin, hasAccount: Bool = false) -> String {
        let number = "471-10-815\(twin.change.rawValue)"
        let account = #",{"system":"urn:cairn:person","value":"\#(twin.account.id)"}"#
        return #","identifier":[{"system":"http://hl7.org/fhir/sid/us-ssn","value":"\#(number)"}"#
            + (hasAccount ? account : "")
            + #"],"name":[{"family":"Reed","given":["\#(twin.change)"]}],"gender":"female","#
            + #""birthDate":"197\#(twin.change.rawValue)-02-03""#
    }

    private func register(_ twin: Twin, _ random: inout SeededGenerator) async throws {
        let isOnDuplicate = twin.change == .merged && Bool.random(using: &random)
        try await hospital.put("Patient", twin.id, demographics(twin, hasAccount: !isOnDuplicate))
        guard [.merged, .shared].contains(twin.change) else { return }
        try await (twin.change == .shared ? clinic : hospital)
            .put("Patient", twin.duplicate, demographics(twin, hasAccount: isOnDuplicate))
        if twin.change == .shared {
            try await clinic.put("Patient", twin.third, demographics(twin))
        }
    }

    private func store(_ twin: Twin, _ random: inout SeededGenerator) async throws {
        var here = [String]()
        var there = [String]()
        let patient = twin.change == .merged ? twin.duplicate : twin.id
        try await hospital.put(
            "Encounter", twin.visit,
            #","status":"in-progress","class":{"code":"IMP"},"period":{"start":"2024-03-01"},"#
                + #""subject":{"reference":"Patient/\#(patient)"}"#)
        let facts = twin.history + (twin.change == .voided ? Twin.untrue : [])
        for (place, fact) in facts.enumerated() {
            let isSplit = twin.change == .merged || twin.change == .shared && fact.isPortable
            // The result and the coded problem always move, since counts look at them.
            let isOnThird = twin.change == .shared && Twin.onThird.contains(place)
            let moves =
                isOnThird || isSplit && ([0, 3].contains(place) || Bool.random(using: &random))
            var fact = fact
            // So that the visit's printout takes part.
            if !fact.isPortable || place >= twin.history.count, fact.type != "MedicationStatement" {
                fact.elements += #","encounter":{"reference":"Encounter/\#(twin.visit)"}"#
            }
            let entry = Self.entry(
                fact, twin.marker(place), isOnThird ? twin.third : moves ? twin.duplicate : twin.id)
            if moves, twin.change == .shared { there.append(entry) } else { here.append(entry) }
        }
        try await Self.post(here.shuffled(using: &random), as: doctor)
        if !there.isEmpty { try await Self.post(there, as: clinic.administrator) }
        for _ in 0..<(twin.change == .buried ? Soak.times(1, long: 5) : 0) {
            let entry = Self.entry(Twin.unrelated, twin.marker(0), twin.id)
            try await Self.post(Array(repeating: entry, count: 600), as: doctor)
        }
    }

    static func entry(_ fact: Twin.Fact, _ marker: Marker, _ patient: String) -> String {
        let subject = fact.type == "AllergyIntolerance" ? "patient" : "subject"
        return #"{"request":{"method":"POST","url":"\#(fact.type)"},"#
            + #""resource":{"resourceType":"\#(fact.type)","#
            + #""\#(subject)":{"reference":"Patient/\#(patient)"},"#
            + fact.elements.replacing("NAME", with: "\(marker)") + "}}"
    }

    static func post(_ entries: [String], as person: TestPerson) async throws {
        let reply = try await person.post(
            "/fhir",
            json: #"{"resourceType":"Bundle","type":"transaction","#
                + #""entry":[\#(entries.joined(separator: ","))]}"#)
        try #require(reply.status == 200, "\(reply.text)")
    }
}
