import CairnClient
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

@Suite struct RemainderTests {
    /// On the contracts of release 0.5.0 a node cannot erase a record by itself.
    @Test func aReportThatOutlastsItsSourceIsHiddenAndNamed() async throws {
        let asReleased = { (configuration: inout NodeConfiguration) in
            for (place, row) in configuration.founding.contracts.enumerated()
            where row.contract == "records" { configuration.founding.contracts[place].version = 3 }
        }
        try await TestNetwork.with(["Office"], configure: asReleased) { network in
            let (member, reports) = (network[0], network[0].node.caseRegister.reports)
            let privacy = try await member.enrol(.privacyOfficer)
            let source = try await member.put("Patient", "ada")
            let empty = try JSONDocument(parsing: Array("{}".utf8)).root
            let report = CaseReport(empty, CodeList.standard.included[0], patient: empty)
            try await reports.put(
                FiledReport(
                    authority: "\(member.id)", source: "\(source)", version: 1, duty: "",
                    report: report))
            let act = ErasureAct.request(records: [source], ground: "unlawful", reason: "checked")
            let erasure = try await privacy.stamp("erasure", act.bytes)
            try await privacy.wait(
                "/api/v1/erasures/\(erasure)/outcome", for: "1 dependent record", "network activate"
            )
            #expect(try await reports.all().isEmpty)
        }
    }
}
