import AccessAudit
import AccessPolicy
import AuditReports
import ClientKit
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
import RecordStore
@testable import NodeTestSupport
@testable import SampleData
import Testing

/// A day at a hospital of 240 sample patients, of whom 120 work there. Each of these treats six
/// patients and opens three wrong records; the first twenty look at somebody out of curiosity, too.
struct HospitalDay {
    static let snoopers = 20
    private static let workers = 120
    private static let patients = 240
    /// Known to the public. One in thousands is: nobody opens this record by mistake.
    private static let famous = 239

    let staff: [Identifier]
    private let subjects: [Identifier]
    private let node: CairnNode

    static func reason(_ place: Int) -> InsiderReport.Reason {
        InsiderReport.Reason.allCases[place % InsiderReport.Reason.allCases.count]
    }

    init(_ node: TestNode) async throws {
        var random = SystemRandomNumberGenerator()
        let staff = (0..<HospitalDay.workers).map { _ in Identifier(using: &random) }
        let authoring = try Authoring(node)
        let enrolments = try staff.map { person in
            try authoring.people {
                $0.enrol.person.id = person.bytes.field
                $0.enrol.person.member = node.node.identity.member.bytes.field
                $0.enrol.person.roles = [Role.nurse.rawValue]
            }
        }
        let refusals = await authoring.submit(enrolments)
        #expect(refusals.allSatisfy { $0 == nil }, "\(refusals)")
        let people = staff.enumerated().map { place, person in
            HospitalDay.entry("Practitioner", place, HospitalDay.identifier(person))
        }
        let patients = (0..<HospitalDay.patients).map { place in
            HospitalDay.patient(place, staff.indices.contains(place) ? staff[place] : nil)
        }
        let visits = (0..<HospitalDay.patients).map(HospitalDay.visit)
        for entries in [people + patients, visits] {
            let all = entries.joined(separator: ",")
            let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(all)]}"#
            _ = try await BundleProcessor(node.node.records, node.request()).process(
                Array(bundle.utf8))
        }
        subjects = try (0..<HospitalDay.patients).map {
            try node.node.subject(ofPatient: "\($0)")
        }
        self.staff = staff
        self.node = node.node
    }

    private static func entry(_ type: String, _ place: Int, _ more: String) -> String {
        #"{"resource":{"resourceType":"\#(type)","id":"\#(place)"\#(more)},"#
            + #""request":{"method":"PUT","url":"\#(type)/\#(place)"}}"#
    }

    private static func identifier(_ person: Identifier) -> String {
        #","identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
    }

    /// Somebody may have the name or the address of one who will look.
    private static func patient(_ place: Int, _ person: Identifier?) -> String {
        func sample(_ place: Int) -> SamplePerson {
            SamplePerson(index: place, seed: 1, until: SamplePopulation.untilDefault)
        }
        let curious = (0..<snoopers).first { target($0) == place }
        let isRelative = curious.map { reason($0) == .sameName } ?? false
        let isNeighbour = curious.map { reason($0) == .sameAddress } ?? false
        let family = sample(isRelative ? curious ?? place : place).family
        let address = sample(isNeighbour ? curious ?? place : place).address
        let label =
            #","meta":{"security":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","#
            + #""code":"CEL"}]}"#
        return entry(
            "Patient", place,
            #","name":[{"family":"\#(family)"}],"address":[{"line":["\#(address.line)"],"#
                + #""postalCode":"\#(address.postalCode)"}]"#
                + (person.map(identifier) ?? "") + (place == famous ? label : ""))
    }

    /// Three of the staff treat each patient: none of them themselves.
    private static func visit(_ place: Int) -> String {
        let participants = (1...3).map { next in
            let worker = (place + next) % workers
            return #"{"individual":{"reference":"Practitioner/\#(worker)"}}"#
        }.joined(separator: ",")
        return entry(
            "Encounter", place,
            #","status":"in-progress","class":{"code":"IMP"},"#
                + #""subject":{"reference":"Patient/\#(place)"},"participant":[\#(participants)]"#)
    }

    /// At whom one of the curious looks.
    private static func target(_ place: Int) -> Int {
        switch reason(place) {
        case .coWorker: place + 90
        case .publicPerson: famous
        case .noRelationship, .sameName, .sameAddress, .bulk: place + 200
        }
    }

    /// All reads of the day.
    func read() async throws {
        for (place, person) in staff.enumerated() {
            let treated = (0..<HospitalDay.patients).filter { patient in
                (1...3).contains { (patient + $0) % HospitalDay.workers == place }
            }
            // Once, once, and twice.
            let mistaken = [0, 20, 40, 40].map { 130 + (place + $0) % 60 }
            var read = treated + treated + treated + mistaken
            if place < HospitalDay.snoopers {
                let target = HospitalDay.target(place)
                switch HospitalDay.reason(place) {
                case .publicPerson, .sameAddress: read.append(target)
                case .noRelationship, .coWorker, .sameName: read += [target, target, target]
                case .bulk: read += 195..<220
                }
            }
            let caller = Caller(
                person: person, member: node.identity.member, roles: [.nurse], tier: .ownKey,
                key: nil, evidence: .zero)
            let notes = read.map { patient in
                var note = AccessNote(.opening, of: subjects[patient], nil)
                note.step = .ownCare
                return note
            }
            try await node.access.log.keep(
                AccessRequest(caller, purpose: .treat, workstation: "ward 3"), notes)
        }
    }
}
