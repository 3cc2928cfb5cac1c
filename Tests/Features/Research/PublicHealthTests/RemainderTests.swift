import ClientKit
import Contracts
import FHIR
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import PublicHealth
import RecordStore
import Testing

@Suite(.features) struct RemainderTests {
    /// On the contracts of release 0.5.0 a node cannot erase a record by itself.
    @Test func aReportThatOutlastsItsSourceIsNamedUntilActivationErasesIt() async throws {
        let asReleased = { (configuration: inout NodeConfiguration) in
            configuration.founding.earlierVersions[.records] = 3
        }
        try await TestNetwork.with(["Office"], configure: asReleased) { network in
            let member = network[0]
            let reports = network[0].node.caseRegister.reports
            let privacy = try await member.enrol(.privacyOfficer)
            let source = try await member.put("Patient", "ada")
            let empty = try JSONDocument(parsing: Array("{}".utf8)).root
            let report = CaseReport(empty, CodeList.standard.included[0], patient: empty)
            try await reports.put(
                FiledReport(
                    authority: "\(member.id)", source: "\(source)", version: 1, duty: "",
                    report: report))
            let act = ErasureContractCommand.request(
                records: [source], ground: "unlawful", reason: "checked")
            let erasure = try await privacy.stamp("erasure", act.bytes)
            let outcome = "/api/v1/erasures/\(erasure)/outcome"
            let page = "/erasures/\(erasure)"
            for path in [outcome, page] {
                try await privacy.wait(
                    path, for: "1 dependent record", "NOT erased", "network activate")
            }
            #expect(try await reports.all().isEmpty && reports.rows(withKey: nil).count == 1)
            let patient = try await member.enrolPatient("bea")
            #expect(try await patient.get("/api/v1/peer-support").shows("not erased"))

            try await activate(member)
            try await network.eventually("the report is destroyed") {
                try reports.rows(withKey: nil).isEmpty
            }
            #expect(try await !privacy.page(outcome).contains("dependent record"))
            #expect(try await !patient.page("/api/v1/peer-support").contains("not erased"))
        }
    }

    private func activate(_ member: TestMember) async throws {
        var command = WireMembersCommand()
        var version = WireContractVersion()
        version.contract = "records"
        version.version = 4
        command.activate.versions = [version]
        command.activate.height = member.node.engine.head.tip.height + 20
        command.activate.release = "1"
        try await member.administrator.stamp("members", Wire.encode(command), version: 2)
        while member.node.engine.head.tip.height <= command.activate.height {
            try await member.put("Patient", "p\(member.node.engine.head.tip.height)")
        }
    }
}
