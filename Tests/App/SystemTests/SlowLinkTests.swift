import Foundation
import LocalEtcd
import Testing

@Suite("A slow link", .serialized)
struct SlowLinkTests {
    /// Their ids and commitments are 67 kB of random bytes.
    private static let patients = 1_400
    /// What the link carries between two cuts.
    private static let bytesPerCut = 64 << 10

    /// The clinic writes a transaction that the link cannot carry at once, neither as a submission
    /// nor as a block.
    private func writeAcrossCuts(_ clinic: RunningServer, _ relay: Relay, atLeast cutsMin: Int)
        async throws
    {
        let client = try await clinic.client()
        try await Network.eventually("the clinic is connected") {
            let ready = try await client.get("/readyz").text
            return (!ready.contains("reads only"), ready)
        }
        let intent = try OwnIntent(clinic, window: -1_000...300_000, patients: Self.patients)
        relay.cut(afterBytes: Self.bytesPerCut)
        // The request may time out; the node keeps the submission.
        async let _ = intent.send(client)
        var cuts = 0
        try await Network.eventually("the write is applied", seconds: 180) {
            if relay.isCut {
                cuts += 1
                relay.cut()
                relay.cut(afterBytes: Self.bytesPerCut)
            }
            let status = try await client.get("/fhir/Patient/\(intent.patients[0])").status
            return (status == 200, "\(cuts) cuts: \(clinic.stderr.suffix(1_500))")
        }
        relay.release()
        #expect(cuts >= cutsMin)
    }

    @Test(.soak) func aFollowerResumesWithoutBeingToldThatItsLinkIsSlow() async throws {
        let network = try await Network.pair(relayed: true, shared: ["--profile", "small"])
        try await writeAcrossCuts(try network.second(), try #require(network.relay), atLeast: 2)
        try await network.agree()
    }

    @Test(.soak, .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
    func aNodeReachesEtcdThroughAnyPeerAndTakesPartInARecovery() async throws {
        var relay: Relay?
        let network = try await EtcdNetwork(etcdCount: 1) { index, settings, _ in
            if index == 1 { settings.arguments += ["--slow-link", "--no-offline-writes"] }
            guard index == 2 else { return }
            let link = try Relay(to: settings.peerPort)
            settings.arguments += ["--peer-url", "https://127.0.0.1:\(link.port)"]
            relay = link
        }
        let founder = network.members[0]
        let clinic = network.members[1]
        try await network.etcd.restore(from: nil)
        try await clinic.createPatientEventually("recovered")
        try await founder.stop()
        try await clinic.createPatientEventually("by-another-peer")
        // The peer can also connect to the clinic, and so send the block past the relay.
        try await writeAcrossCuts(try clinic.server(), try #require(relay), atLeast: 1)
        try await network.agree()
    }

    @Test func anUnknownProfileIsRefused() async throws {
        let folder = try TempFolder("profile")
        let result = try await CairnBinary.run(
            ["serve", "--data", folder.path, "--listen", "127.0.0.1:0", "--profile", "tiny"])
        #expect(result.exit == 2 && result.stderr.contains("standard or small"), "\(result)")
    }
}
