import Cohorts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
@testable import Models
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Studies
import StudiesContract
import SwiftProtobuf
import Synchronization
import TestSupport
import Testing

/// A patient whose records follow from a number.
struct Subject {
    let number: Int
    let age: Double
    let isMale, hasDiabetes: Bool
    /// Some are beyond the range of 60 to 260, and some patients have none.
    let pressure: Double?
    let level: Double

    init(_ number: Int, _ random: inout SeededGenerator) {
        func draw() -> Double { .random(in: 0..<1, using: &random) }
        self.number = number
        age = (25 + 60 * draw()).rounded()
        isMale = draw() < 0.5
        pressure = number % 11 == 5 ? nil : number % 13 == 0 ? 280 : 100 + 80 * draw()
        hasDiabetes = draw() < logistic((age - 55) / 20 + (isMale ? 0.5 : -0.5))
        level = 5 + age / 50 + (number % 2 == 0 ? 0 : 0.8) + draw()
    }

    var id: String { "p\(number)" }
    var consents: Bool { number % 7 != 6 }
    /// A few take both drugs, or neither.
    var takesFirst: Bool { number % 2 == 0 && number % 10 != 8 }
    var takesSecond: Bool { number % 2 == 1 || number % 10 == 4 }

    func resources(year: Int) -> [(type: String, id: String, members: String)] {
        let about = #""subject":{"reference":"Patient/\#(id)"}"#
        func coded(_ name: String, _ code: String) -> String {
            #"\#(about),"\#(name)":{"coding":[{"code":"\#(code)"}]}"#
        }
        func measured(_ code: String, _ value: Double, _ unit: String, in year: Int) -> String {
            coded("code", code) + #","status":"final","effectiveDateTime":"\#(year)","#
                + #""valueQuantity":{"value":\#(value),"system":"http://unitsofmeasure.org","#
                + #""code":"\#(unit)"}"#
        }
        let drug = "medicationCodeableConcept"
        let active = #","status":"active""#
        let person =
            #""gender":"\#(isMale ? "male" : "female")","birthDate":"\#(year - Int(age))-01-01""#
        let records: [(String, String?)] = [
            ("Observation", measured("4548-4", level, "%", in: 2024)),
            ("Observation", pressure.map { measured("8480-6", $0, "mm[Hg]", in: 2024) }),
            ("Observation", number % 5 == 0 ? measured("4548-4", 13, "%", in: 2020) : nil),
            ("Condition", hasDiabetes ? coded("code", "44054006") : nil),
            ("MedicationStatement", takesFirst ? coded(drug, "860975") + active : nil),
            (
                "MedicationRequest",
                takesSecond ? coded(drug, "310490") + active + #","intent":"order""# : nil
            ),
            (
                "MedicationStatement",
                number % 4 == 1 ? coded(drug, "860975") + #","status":"not-taken""# : nil
            ),
        ]
        return [("Patient", id, person)]
            + records.enumerated().compactMap { place, record in
                record.1.map { (record.0, "\(id)-\(place)", $0) }
            }
    }
}

/// Patients dealt out to the members of a network, and a study of a researcher at the first.
struct ModelPopulation {
    let network: TestNetwork
    let subjects: [Subject]
    let researcher: TestPerson

    init(_ network: TestNetwork, patients: Int, budget: UInt64) async throws {
        var random = SeededGenerator(seed: 5)
        self.network = network
        subjects = (0..<patients).map { Subject($0, &random) }
        researcher = try await network[0].enrol(.researcher)
        let year = try #require(Int(FHIRTime.date(Int64(network.nowMs)).prefix(4)))
        for (place, member) in network.members.enumerated() {
            let own = subjects.filter { $0.number % network.members.count == place }
            let entries = own.flatMap { $0.resources(year: year) }.map { type, id, members in
                #"{"resource":{"resourceType":"\#(type)","id":"\#(id)",\#(members)},"#
                    + #""request":{"method":"PUT","url":"\#(type)/\#(id)"}}"#
            }
            let reply = try await member.administrator.post(
                "/fhir",
                json: #"{"resourceType":"Bundle","type":"transaction","entry":["#
                    + entries.joined(separator: ",") + "]}")
            try #require(reply.status == 200, "\(reply.text)")
            try await record(.yes, own.filter(\.consents), at: member)
        }
        try await network.setYearlyResearchBudget()
        var terms = WireStudyTerms()
        terms.title = "Diabetes"
        terms.purpose = "To learn"
        terms.types = ["Condition", "MedicationRequest", "MedicationStatement", "Observation"]
        terms.untilMs = network.nowMs + 86_400_000
        terms.budget = 1_000 * budget
        terms.members = network.members.map(\.id).sorted().map { $0.bytes.field }
        let proposal = try await researcher.stamp(
            "studies", StudyContractCommand.propose(terms).bytes)
        let id = try #require(StudyContract.id(proposedIn: proposal))
        try await network.agree()
        for member in network.members {
            try await member.administrator.stamp(
                "studies", StudyContractCommand.decide(id, approves: true).bytes)
        }
        try await network.agree()
    }

    func record(_ answer: ResearchAnswer, _ own: [Subject], at member: TestMember) async throws {
        let ids = try own.compactMap {
            try member.node.records.index.found(type: "Patient", fhirID: $0.id)?.data.subject
        }
        _ = try await member.node.studies.record(
            answer, subjects: ids, study: nil, by: member.administrator.id)
    }

    func addNoise(_ isOn: Bool) {
        for member in network.members { member.node.fits.addsNoise.withLock { $0 = isOn } }
    }

    func send(_ request: FitRequest) async throws -> TestReply {
        try await researcher.post(
            "/api/v1/models", json: String(decoding: canonicalJSON(request), as: UTF8.self))
    }

    func fit(_ request: FitRequest) async throws -> FittedModel {
        let reply = try await send(request)
        try #require(reply.status == 200, "\(reply.text)")
        return try JSONDecoder().decode(FittedModel.self, from: Data(reply.bytes))
    }

    /// Of the consenting patients who have all values.
    func rows(_ row: (Subject) -> [Double?]) -> [[Double]] {
        subjects.filter(\.consents).map(row).filter { !$0.contains(nil) }.map {
            $0.compactMap(\.self)
        }
    }
}

extension Bool {
    var number: Double { self ? 1 : 0 }
}
