import Contracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Sharing
import Testing
import Vault

@testable import Erasure
@testable import Insurance
@testable import InsuranceContract
@testable import NodeTestSupport

/// An insurer's file of release 0.5.0 holds the cited records in every version.
@Suite(.features) struct CaseFileMigrationTests {
    private typealias Stage = InsuranceStage

    @Test func anEarlierFileLosesItsRecordsAndStillShows() async throws {
        func asReleased(_ configuration: inout NodeConfiguration) {
            configuration.founding.earlierVersions[.records] = 3
        }
        try await Stage.with(["City Hospital", "Meridian"], configure: asReleased) { stage in
            let network = stage.network
            let insurer = stage.network[1]
            try await stage.insure()
            try await stage.condition("viral", label: "HIV")
            let claim = try await stage.submit("A", citing: "viral")
            let id = try #require(Identifier(hex: claim.id))
            let old = try await writeAsReleased(id, stage)
            try await network.restart(insurer)
            func expectShown(_ status: String) async throws {
                let seen = try await stage.officer.wait(claim.path, for: "in-progress")
                #expect(try seen.json.at("status") == status && !seen.shows("viral"))
            }
            try await expectShown("appealed")
            #expect(try await stage.file(claim).contains("note on viral"))
            var erased = ErasedSet(subjects: [])
            var erasure = WireErasureState()
            erasure.records = [try stage.record("Condition", "viral").bytes.field]
            erased.insert(erasure, .zero)
            let unmigrated = insurer.node.services[UnmigratedFiles.self]
            #expect(try await unmigrated.remainders(after: erased).count == 1)

            try await activate(network)
            try await network.eventually("every version of the old file is destroyed") {
                try insurer.node.records.vault.remains(of: old).isEmpty
                    && insurer.node.insurance.store.row(id.fileName(isInsurers: true)) == nil
            }
            #expect(try await !stage.file(claim).contains("viral"))
            #expect(try await unmigrated.remainders(after: erased).isEmpty)
            try await expectShown("appealed")
            try await stage.officer.step(claim.path + "/decision")
            try await expectShown("approved")
            try await refuseASecondTime(id, stage)

            try await stage.hospital.erase(patient: "41")
            try await network.eventually("the new file goes with its claim") {
                try insurer.node.insurance.store.row(id.refiledName) == nil
            }
        }
    }

    /// Makes the file one of that release, with no share beside it; returns its versions' locators.
    private func writeAsReleased(_ id: Identifier, _ stage: Stage) async throws -> [Identifier] {
        let provider = stage.hospital.node.insurance
        let insurer = stage.network[1].node.insurance
        let entry = try await insurer.ledger.entry(id, revision: 2)
        var file = try #require(try await insurer.decider.file(id, entry))
        var openings = [Opening]()
        for (type, name) in [("Claim", "\(id)"), ("Condition", "viral"), ("Encounter", "visit")] {
            let row = try #require(try provider.records.index.current(type: type, fhirID: name))
            openings.append(try provider.sender.opening(row, try await provider.sender.open(row)))
        }
        file.submission.claim = openings[0]
        file.submission.cited = Array(openings[1...])
        file.submission.evidence = nil
        file.verified = [true, true]
        let name = id.fileName(isInsurers: true)
        let officer = try stage.officer.caller
        try await insurer.store.write([try insurer.store.file(name, file)], by: officer)
        let (named, written) = try insurer.decider.nextVersion(of: file, id, entry, by: officer)
        try await insurer.ledger.act(.appeal(named), on: id, for: officer.person, writing: written)
        try await provider.disclosures.end(topic: stage.record("Claim", "\(id)"), because: "test")
        try await stage.insurerLoses("Encounter", "visit")
        let record = try #require(try insurer.store.row(name)).record
        return try insurer.records.index.places(of: record).map(\.row.locator)
    }

    private func activate(_ network: TestNetwork) async throws {
        var version = WireContractVersion()
        var command = WireMembersCommand()
        version.contract = "records"
        version.version = 4
        command.activate.versions = [version]
        command.activate.release = "0.6.0"
        command.activate.height = network[0].node.engine.head.tip.height + 8
        try await network[0].administrator.stamp(
            "members", Wire.encode(command), version: 2, approvedBy: [network[1].administrator])
        while try !ClaimsContract.supersedesFiles(network[0].node.engine.state.overlay) {
            try await network[0].put("Basic", "tick", #","code":{"text":"tick"}"#)
        }
        try await network.agree()
    }

    /// Else an insurer's node could erase any of its member's records. A new claim has no turn.
    private func refuseASecondTime(_ id: Identifier, _ stage: Stage) async throws {
        let new = try await stage.submit(Stage.claim(Stage.line("B", "1")))
        let insurer = stage.network[1].node
        for claim in [id, try #require(Identifier(hex: new.id))] {
            var file = WireInsuranceErasure()
            var erasure = WireInsuranceErasures()
            let row = try insurer.insurance.store.row(insurer.insurance.store.caseName(claim))
            file.id = claim.bytes.field
            file.record = try #require(row).record.bytes.field
            file.isInsurers = true
            erasure.files = [file]
            let refusal = try await insurer.insurance.ledger.attempt(
                .erase(erasure), on: claim, for: insurer.identity.node)
            #expect(refusal == .caseClosed)
        }
    }
}
