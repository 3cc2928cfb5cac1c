import CairnKit
import Testing

@testable import NodeTestSupport
@testable import PatientIdentity

@Suite(.features) struct QueueCostTests {
    /// Registers each person twice.
    private func register(_ people: Range<Int>, _ more: String = "", at site: TestMember)
        async throws
    {
        let entries = people.flatMap { person -> [String] in
            let entry =
                #"{"request":{"method":"POST","url":"Patient"},"#
                + #""resource":{"resourceType":"Patient","birthDate":"\#(1900 + person)-04-12","#
                + #""name":[{"family":"Castellanos","given":["Maren"]}]\#(more)}}"#
            return [entry, entry]
        }
        let all = entries.joined(separator: ",")
        let reply = try await site.administrator.post(
            "/fhir", json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(all)]}"#)
        try #require(reply.status == 200, "\(reply.text)")
    }

    /// The index steps that it takes to find a person's only pair.
    private func steps(for person: TestPerson) async throws -> Int {
        let node = person.member.node
        #expect(await node.reviewQueue.refresh(waiting: .seconds(60)))
        let request = AccessRequest(try person.caller, purpose: .treat, workstation: "test")
        let reader = try node.access.reader(request, node.access.trail(), node.records)
        let before = try node.records.index.ask { $0.steps }
        #expect(try node.reviewQueue.pairs(for: reader, atMost: 50).count == 1)
        return try node.records.index.ask { $0.steps } - before
    }

    @Test func hiddenPairsAddNoWork() async throws {
        try await TestNetwork.$hasDefaultPolicy.withValue(true) {
            try await TestNetwork.with(["Clinic"], configure: { $0.founding.kind = .practice }) {
                net in
                let site = net[0]
                let doctor = try await site.enrol(.practitioner)
                // A sole clinician would see every patient.
                _ = try await site.enrol(.practitioner)
                let named = #"{"identifier":{"system":"urn:cairn:person","value":"\#(doctor.id)"}}"#
                try await register(0..<1, #","generalPractitioner":[\#(named)]"#, at: site)
                try await register(1..<21, at: site)
                let few = try await steps(for: doctor)
                try await register(21..<101, at: site)
                #expect(try await steps(for: doctor) < 2 * few)
            }
        }
    }
}
