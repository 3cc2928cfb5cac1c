import ClientKit
import Contracts
import LedgerCore
import StandardContracts
import Testing

@Suite struct DeferralProofTests {
    @Test func aProofShowsBothTimesAndTheRelease() throws {
        let outage = try DeferralVectors.Outage()
        let ledger = outage.ledger
        try outage.revokeKey()
        try outage.appointOfficer()
        try ledger.append(outage.entry(isApproved: true))
        let proof = try ledger.proof(of: try #require(ledger.placed.last), write: 0)
        let report = try ProofVerifier(trust: .genesis(ledger.genesis.bytes), contracts: .standard)
            .verify(ProofFile.bytes(proof))
        #expect(report.transaction == "\(outage.write.id)" && report.author == "\(outage.nurse)")
        #expect(report.claimedMs == outage.claimedMs)
        #expect(report.releasedBy == "\(ledger.home.person)")
        #expect(
            report.steps.first { $0.name == "deferred" }?.value
                == "the node claims 2027-01-15T08:00:02Z; "
                + "the ledger accepted it at 2027-02-24T08:00:04Z")
    }
}
