import ClientKit
@testable import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import Replication
import Testing
import Vault

/// Unfinished files of a node that is started again and again.
@Suite("Uploads over restarts", .features, .serialized) struct UploadTests {
    private let file = (0..<200_000).map { UInt8(truncatingIfNeeded: $0 &* 13 >> 3) }

    private func begin(_ node: TestNode, _ stamp: StampedRequest? = nil) async throws -> Identifier
    {
        try await node.node.records.uploads.begin(
            id: nil, mediaType: "image/png", ifMatch: nil, lengthBytes: nil,
            node.request(stamp: stamp)
        ).id
    }

    private func append(
        _ node: TestNode, _ id: Identifier, _ range: Range<Int>, isLast: Bool = false,
        _ stamp: StampedRequest? = nil
    ) async throws -> WriteOutcome? {
        let part = UploadPart(
            offset: UInt64(range.lowerBound), isLast: isLast, lengthBytes: nil, isSigned: false)
        let bytes = Array(file[range])
        let answer = try await node.node.records.uploads.append(
            part, to: id, node.request(stamp: stamp), interrupt: {}
        ) { take in try await take(bytes) }
        guard case .finished(let outcome) = answer else { return nil }
        return outcome
    }

    private func size(_ node: TestNode, _ id: Identifier) async throws -> UInt64 {
        try await node.node.records.uploads.status(of: id, node.request(), interrupt: {}).sizeBytes
    }

    /// Why the rest was not taken, and whether that ended the upload.
    private func refusal(
        _ node: TestNode, _ id: Identifier, _ range: Range<Int>
    ) async throws -> (code: NodeError.Code, isOver: Bool)? {
        do { _ = try await append(node, id, range, isLast: true) } catch let problem
            as UploadProblem
        {
            return (problem.error.code, problem.isOver)
        }
        return nil
    }

    /// A signature is valid for minutes and an upload may take days, so the last part brings a new
    /// one.
    @Test func lastPartTakesAFreshSignatureAndIsIdempotent() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        let wallet = try node.wallet()
        let early = StampBuilder(wallet: wallet, channel: "main") { TestNode.clock() - 3_600_000 }
        let pending = early.begin()
        let commitment = Commitment(content: file, secret: pending.secret)
        let first = try StampedRequest(header: try pending.finish(commitment).header)
        let id = try await begin(node, first)
        #expect(try await append(node, id, 0..<150_000) == nil)
        try await node.stop()

        node = try await TestNode(folder.path)
        #expect(try await size(node, id) == 150_000)
        let refused = try await refusal(node, id, 150_000..<200_000)
        #expect(refused?.code == .conflict && refused?.isOver == false)
        #expect(try await size(node, id) == 200_000)
        let builder = StampBuilder(wallet: wallet, channel: "main")
        func stamp(_ pending: StampBuilder.Pending) throws -> StampedRequest {
            try StampedRequest(
                header: pending.finish(Commitment(content: file, secret: pending.secret)).header)
        }
        // Of another seed the record and the commitment would be others.
        await #expect(throws: UploadProblem.self) {
            try await append(node, id, 200_000..<200_000, isLast: true, stamp(builder.begin()))
        }
        let done = try await append(
            node, id, 200_000..<200_000, isLast: true, stamp(builder.begin(again: first)))
        let row = try #require(done?.row)
        #expect(done?.receipt != nil && row.record == first.record(0))
        try await node.stop()

        node = try await TestNode(folder.path)
        let again = try await append(node, id, 200_000..<200_000, isLast: true)
        #expect(again?.isReplay == true && again?.row?.record == row.record)
        #expect(try await size(node, id) == 200_000)
        let stored = try await node.node.records.file(id: row.fhirID)
        var read: [UInt8] = []
        for try await piece in try node.node.records.stream(stored, range: 0..<stored.sizeBytes) {
            read += piece
        }
        #expect(read == file)
        try await node.stop()
    }

    /// The connection fails before the file's block arrives, and stays down beyond the
    /// transaction's validity window. Retries meanwhile do not get the file collected.
    @Test func uploadOrderedDuringAnOutageIsNotCollected() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        let records = nodes.node.records
        let id = try await records.uploads.begin(
            id: nil, mediaType: "image/png", ifMatch: nil, lengthBytes: nil, nodes.request()
        ).id
        func end(with bytes: [UInt8]) async throws -> WriteOutcome? {
            let part = UploadPart(
                offset: UInt64(file.count - bytes.count), isLast: true, lengthBytes: nil,
                isSigned: false)
            let answer = try await records.uploads.append(
                part, to: id, nodes.request(), interrupt: {}
            ) { take in
                if !bytes.isEmpty { try await take(bytes) }
            }
            guard case .finished(let outcome) = answer else { return nil }
            return outcome
        }
        nodes.link.passes = 0
        await #expect(throws: UploadProblem.self) { try await end(with: file) }
        nodes.link.isUp = false
        try await TwoNodes.eventually("the link is noticed") {
            nodes.node.follower?.status.isConnected == false
        }
        nodes.clocks.set(firstMs: 300_000, secondMs: 300_000)
        await #expect(throws: UploadProblem.self) { try await end(with: []) }
        nodes.link.passes = .max
        nodes.link.isUp = true
        try await nodes.connect()
        try await nodes.agree()
        let row = try #require(try await end(with: [])?.row)
        // A block beyond every window, and a round of the collector.
        nodes.clocks.set(firstMs: 900_000, secondMs: 900_000)
        _ = try await nodes.first.node.records.create(
            type: "Patient", body: Array(#"{"resourceType":"Patient"}"#.utf8),
            nodes.first.request())
        try await nodes.agree()
        try await Task.sleep(for: .seconds(3))
        #expect(nodes.node.orphans.tally.versions == 0)
        #expect(try nodes.node.vault.hasWhole(row.locator))
        try await nodes.stop()
    }

    /// The node crashes after storing a second intent, but before linking the file to it. The file
    /// is not collected with the first intent.
    @Test func uploadSurvivesACrashBetweenTwoIntents() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let records = node.node.records
        let id = try await begin(node)
        _ = try await append(node, id, 0..<200_000)
        _ = try await records.uploadTable.with(id, interrupt: {}) { draft in
            var sidecar = draft.sidecar
            sidecar.contentBytes = draft.sizeBytes
            let sealed = try await draft.upload.seal(sidecar: sidecar.bytes)
            try await draft.upload.finish(naming: PendingCommit(transaction: .zero, endMs: 1))
            let write = PlannedWrite(
                record: sidecar.record, previous: 0, content: [], secret: draft.upload.secret,
                commitment: sealed.commitment, sidecar: sidecar, locator: id)
            let intent = records.committer.intentBytes([write], node.request())
            try await draft.setIntent(ReceivedIntent(bytes: intent))
        }
        let end = UploadPart(offset: 200_000, isLast: true, lengthBytes: nil, isSigned: false)
        _ = try await records.uploads.append(end, to: id, node.request(), interrupt: {}) { _ in }
        #expect(try node.node.vault.takeEnded(before: 2, limit: 10) == [])
        #expect(node.node.orphans.tally.versions == 0)
        try await node.stop()
    }

    /// No space: what came stays, and the same upload goes on when there is some.
    @Test func aFullDiskEndsNothing() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        let id = try await begin(node)
        _ = try await append(node, id, 0..<100_000)
        try await node.stop()
        node = try await TestNode(folder.path, configure: { $0.reserveBytes = 1 << 50 })
        let refused = try await refusal(node, id, 100_000..<200_000)
        #expect(refused?.code == .storageFull && refused?.isOver == false)
        #expect(try await size(node, id) == 100_000)
        // Nor do other members' writes take what is kept back.
        let full = node.node
        let peers = try full.peers.nodes()
        let peer = try #require(peers.first)
        let busy = await #expect(throws: NodeError.self) {
            try await full.take(submission: [], from: peer)
        }
        #expect(busy?.code == .busy)
        try await node.stop()
        node = try await TestNode(folder.path)
        #expect(try await append(node, id, 100_000..<200_000, isLast: true)?.effect == .created)
        try await node.stop()
    }

    /// Nothing that others send is taken any more long before own writes are refused.
    @Test func peerDataIsRefusedBeforeLocalWritesWhenSpaceIsLow() throws {
        let free = try #require(FileSystem.freeBytes(at: "/"))
        let space = SpaceGuard(
            path: "/", reserveBytes: free - min(free / 2, 512 << 20), clock: { 1_000 })
        try space.check()
        #expect(throws: NodeError.self) { try space.checkForOthers() }
        // It does not take many times as much where somebody keeps much back.
        #expect(EscrowLimit.room(beside: 10 << 30) == 1 << 30)
    }

    /// A user who never finishes uploads blocks no other user.
    @Test func unfinishedUploadsAreLimitedPerPerson() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        for _ in 0..<FileLimits.onesUploadsMax { _ = try await begin(node) }
        let refused = await #expect(throws: NodeError.self) { try await begin(node) }
        #expect(refused?.code == .busy)
        var random = SystemRandomNumberGenerator()
        let other = Caller(
            person: Identifier(using: &random), member: node.caller.member, roles: [.nurse],
            tier: .ownKey, key: nil, evidence: .zero)
        _ = try await node.node.records.uploads.begin(
            id: nil, mediaType: "image/png", ifMatch: nil, lengthBytes: nil,
            WriteRequest(caller: other, reader: nil))
        try await node.stop()
    }

    @Test func unfinishedUploadExpires() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        let id = try await begin(node)
        _ = try await append(node, id, 0..<100_000)
        try await node.node.records.uploads.cancelExpired()
        #expect(try await size(node, id) == 100_000)
        try await node.stop()
        node = try await TestNode(folder.path, configure: { $0.files.uploadSeconds = 0 })
        try await node.node.records.uploads.cancelExpired()
        do {
            _ = try await size(node, id)
            Issue.record("it is still there")
        } catch let error as NodeError { #expect(error.code == .notFound) }
        try await node.stop()
    }
}
