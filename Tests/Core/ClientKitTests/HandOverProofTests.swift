import ClientKit
import Contracts
import Crypto
import LedgerCore
import StandardContracts
import Testing

/// What a verifier tells of hand-overs, and of the first stamp that does not hold.
@Suite struct HandOverProofTests {
    /// A record that the first member's author handed over to the second's and third's.
    ///
    /// - Parameter alter: changes the stamps; no contract is asked then.
    private func proof(
        _ alter: ((inout [EStamp]) -> Void)? = nil
    ) throws -> (ledger: ProofLedger, vector: ProofVector) {
        let ledger = try ProofLedger(memberCount: 3)
        let keys = ledger.members.map(\.personKey)
        let record = try ledger.entry(
            intent: { $0.contractVersion = 2 },
            stamps: { stamps, id in
                stamps += try HandOverVectors.hop(
                    id, after: stamps[0], from: keys[0], to: keys[1])
                stamps += try HandOverVectors.hop(
                    id, after: stamps[2], from: keys[1], to: keys[2])
                alter?(&stamps)
            })
        if alter == nil { try ledger.append(record) } else { try ledger.force(record) }
        var list = ProofVectorList()
        try list.add("", nil, on: ledger)
        return (ledger, try #require(list.vectors.first))
    }

    private func check(_ vector: ProofVector) throws -> ProofReport {
        try ProofVerifier(trust: ProofTrust(file: vector.trust), contracts: .standard).verify(
            vector.proof)
    }

    @Test func everyHopIsReported() throws {
        let (ledger, vector) = try proof()
        let hops = try check(vector).hops
        for (place, hop) in hops.enumerated() {
            for (holder, member) in zip([hop.from, hop.to], ledger.members[place...]) {
                #expect(holder.person == "\(member.person)")
                #expect(holder.member == "\(member.id)")
                #expect(holder.roles == ["administrator", "practitioner"])
                #expect(holder.key == "\(try member.personKey.publicKey().id)")
            }
        }
        #expect(hops.count == 2)
    }

    /// Three people have stamped five times: the place is that of the stamp, not of its key.
    @Test(arguments: 0..<5) func stampThatDoesNotHoldIsNamedByItsPlace(_ place: Int) throws {
        let (_, vector) = try proof { $0[place].signature[9] ^= 1 }
        do {
            _ = try check(vector)
            Issue.record("it holds")
        } catch let refusal as ProofRefusal {
            #expect(refusal.reason == .stampInvalid)
            #expect(refusal.message.contains("signature \(place + 1) is invalid"))
        }
    }
}
