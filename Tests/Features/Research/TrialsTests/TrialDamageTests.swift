import Contracts
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import StudiesContract
import Testing

@Suite(.features) struct TrialDamageTests {
    @Test func aDamagedTrialIsNotTakenForAnUnpublishedOne() async throws {
        try await TestNetwork.with(["Institute"]) { network in
            let researcher = try await network[0].enrol(.researcher, .practitioner)
            let file = Array("Walk daily.".utf8)
            var terms = WireStudyTerms()
            terms.title = "Walking"
            terms.purpose = "To walk"
            terms.types = ["Condition"]
            terms.untilMs = network.nowMs + 86_400_000
            terms.budget = 1_000
            terms.members = [network[0].id.bytes.field]
            terms.protocolDigest = Digest.sha256(file).bytes.field
            let proposal = try await researcher.stamp(
                "studies", StudyContractCommand.propose(terms).bytes)
            let study = try required(StudyContract.id(proposedIn: proposal))
            let published = try await researcher.post(
                "/api/v1/trials",
                json: #"{"study":"walking","protocol":"\#(Base64.encode(file))","#
                    + #""criteria":["Condition?code=44054006"]}"#)
            try #require(published.status == 200, "\(published.text)")

            let path = "\(network[0].directory.path)/trials/\(study)"
            let good = try FileSystem.read(path, limitBytes: 1 << 20)
            try FileSystem.write([good[0] ^ 1] + good.dropFirst(), to: path, mode: 0o600)
            for target in ["/api/v1/trials/\(study)", "/api/v1/trials", "/trials"] {
                let reply = try await researcher.get(target)
                #expect(reply.status == 500, "\(target): \(reply.text)")
                #expect(reply.shows("trials/\(study) in the data directory is damaged"))
            }
            #expect(try await researcher.get("/readyz").shows("damaged files of feature state: 1"))
            try FileSystem.write(good, to: path, mode: 0o600)
            #expect(try await researcher.page("/api/v1/trials").contains("Walking"))
            #expect(try await !researcher.get("/readyz").shows("damaged"))
        }
    }
}
