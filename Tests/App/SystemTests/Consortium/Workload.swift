import ClientKit
import Contracts
import Foundation
import LedgerCore
import StandardContracts
import Synchronization

/// Two clients for each member, which write without end and record what they are told.
///
/// Each alternates between a create and an `If-Match` update of a resource that both share, and
/// repeats a write under its Idempotency-Key until the answer is definite.
final class Workload: Sendable {
    private struct State {
        var tick = 0
        var writes: [WriteHistory.Write] = []
        /// By member: when the newest of its acknowledged writes began.
        var acknowledgedFrom: [String: Int] = [:]
        /// By member, for failure messages.
        var lastFailure: [String: String] = [:]
        var retries = 0
        var stop: Deadline?
    }

    private let network: EtcdNetwork
    private let pause: Duration
    private let state = Mutex(State())

    /// The longest that anything may take on a machine that runs eight tests at once.
    static let patienceSeconds = 60.0

    /// - Parameter pauseMs: Between a client's writes; it leaves the cores to other tests.
    init(_ network: EtcdNetwork, pauseMs: Int) {
        self.network = network
        pause = .milliseconds(pauseMs)
    }

    var summary: String { state.withLock { "\($0.writes.count) writes, \($0.retries) retries" } }

    var pendingCount: Int { state.withLock { $0.writes.count(where: \.isPending) } }

    /// Runs the clients during `body`, then lets each finish its write.
    func run(during body: () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in network.members {
                let first = try await write("\(member.name)-shared", after: 0, member)
                guard first != nil else { throw Network.Problem(description: "no shared resource") }
                for number in 0..<2 {
                    group.addTask { try await self.runClient(number, of: member) }
                }
            }
            do { try await body() } catch {
                // The clients stop by themselves: a cancelled URLSession request may never return.
                state.withLock { $0.stop = Deadline(seconds: 0) }
                while await group.nextResult() != nil {}
                throw error
            }
            state.withLock { $0.stop = Deadline(seconds: Self.patienceSeconds) }
            try await group.waitForAll()
        }
    }

    /// Waits until each of these members has acknowledged a write that began after the call.
    ///
    /// - Returns: How long that took.
    @discardableResult
    func progress(at members: [MemberNode]) async throws -> Duration {
        let start = ContinuousClock.now
        let now = tick()
        try await Network.eventually("writes resume", seconds: Self.patienceSeconds) {
            let stalled = state.withLock { state in
                members.filter { state.acknowledgedFrom[$0.name] ?? 0 < now }
                    .map { "\($0.name): \(state.lastFailure[$0.name] ?? "no answer")" }
            }
            return (stalled.isEmpty, stalled.isEmpty ? "" : "\(stalled)\n\(network.logs)")
        }
        return start.duration(to: .now)
    }

    /// Waits until so many more writes were acknowledged as pending.
    func awaitPending(_ count: Int) async throws {
        let target = pendingCount + count
        try await Network.eventually("offline writes", seconds: Self.patienceSeconds) {
            (pendingCount >= target, "\(state.withLock { $0.lastFailure })\n\(network.logs)")
        }
    }

    /// Waits for a proof of each write whose answer had no position: pending and repeated ones.
    func proveUnplaced(at member: MemberNode) async throws {
        for (index, write) in state.withLock({ $0.writes }).enumerated() where write.position == nil
        {
            guard write.member == member.name, let version = write.acknowledged else { continue }
            let position = try await member.provenPosition(of: version)
            state.withLock { $0.writes[index].position = position }
        }
    }

    private func tick() -> Int {
        state.withLock {
            $0.tick += 1
            return $0.tick
        }
    }

    private func runClient(_ number: Int, of member: MemberNode) async throws {
        var known = 1
        var count = 0
        while state.withLock({ $0.stop == nil }) {
            count += 1
            let value = "\(member.name)-\(number)-\(count)"
            if count.isMultiple(of: 2) {
                let version = try await write(value, after: known, member)
                known = version?.number ?? newestShared(of: member)
            } else {
                _ = try await write(value, after: nil, member)
            }
            try await Task.sleep(for: pause)
        }
    }

    private func newestShared(of member: MemberNode) -> Int {
        state.withLock { $0.writes.last { $0.acknowledged?.resource == member.name } }?
            .acknowledged?.number ?? 1
    }

    /// - Parameter previous: The shared resource's version to replace; `nil` creates a resource.
    private func write(
        _ value: String, after previous: Int?, _ member: MemberNode
    ) async throws -> WriteHistory.Version? {
        var resource: [String: Any] = [
            "resourceType": "Observation", "status": "final", "code": ["text": value],
        ]
        var headers = ["Idempotency-Key": value, "Prefer": "return=minimal"]
        if let previous {
            resource["id"] = member.name
            if previous > 0 { headers["If-Match"] = "W/\"\(previous)\"" }
        }
        let body = try Corpus.json(resource)
        var write = WriteHistory.Write(
            value: value, previous: previous ?? 0, began: tick(), ended: 0, member: member.name)
        let answer = try await definiteAnswer(member) {
            try await member.client().send(
                previous == nil ? "POST" : "PUT",
                "/fhir/Observation" + (previous == nil ? "" : "/\(member.name)"), body,
                headers: headers, timeoutSeconds: 15)
        }
        write.ended = tick()
        if previous == nil || ![409, 412].contains(answer.status) {
            write.acknowledged = try Self.version(answer)
            write.isPending = answer.headers["cairn-ledger"] == "pending"
            write.position = try answer.headers["cairn-receipt"].map(Self.position)
        }
        state.withLock { state in
            state.writes.append(write)
            guard write.acknowledged != nil else { return }
            state.acknowledgedFrom[member.name] = max(
                write.began, state.acknowledgedFrom[member.name] ?? 0)
        }
        return write.acknowledged
    }

    private func definiteAnswer(
        _ member: MemberNode, _ attempt: () async throws -> HTTPAnswer
    ) async throws -> HTTPAnswer {
        while true {
            let failure: String
            do {
                let answer = try await attempt()
                // A node with a wrong clock refuses the token, and the ledger its signature.
                let isClock = answer.status == 401 || answer.text.contains("validity window")
                guard isClock || [429, 503, 507].contains(answer.status) else { return answer }
                failure = "\(answer)"
            } catch let error as URLError {
                failure = "\(error.code)"
            } catch let error as RunningServer.NotReady {
                // Its token is due while it is down.
                failure = "\(error)"
            }
            try state.withLock { state in
                state.retries += 1
                state.lastFailure[member.name] = failure
                guard state.stop?.isOver == true else { return }
                throw Network.Problem(description: "\(member.name) still answers \(failure)")
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private static func version(_ answer: HTTPAnswer) throws -> WriteHistory.Version {
        let parts = Array((answer.headers["location"] ?? "").split(separator: "/").suffix(3))
        guard [200, 201].contains(answer.status), parts.count == 3, let number = Int(parts[2])
        else { throw Network.Problem(description: "unexpected answer to a write: \(answer)") }
        return WriteHistory.Version(resource: String(parts[0]), number: number)
    }

    private static func position(_ header: String) throws -> WriteHistory.Position {
        let receipt = try WriteReceipt(
            try Wire.decode(
                WireWriteReceipt.self, from: Base64.decodeURL(header) ?? [], what: "receipt",
                limitBytes: WireLimit.proofBytes))
        return WriteHistory.Position(
            height: Int(try Header(bytes: receipt.headerBytes).height), index: receipt.index,
            blockHash: "\(BlockHash.of(header: receipt.headerBytes))")
    }

    /// Waits for finality, reads back what the members hold, and checks the history against it.
    func anomalies() async throws -> [String] {
        try await network.agree()
        var history = WriteHistory(writes: state.withLock { $0.writes })
        for member in network.members {
            history.stored += try await member.observationVersions()
            history.chains.append(try await member.chain())
        }
        return history.anomalies.prefix(10).map(\.description)
    }
}

extension MemberNode {
    /// Every version of the member's own Observations.
    func observationVersions() async throws -> [WriteHistory.Stored] {
        var stored: [WriteHistory.Stored] = []
        var next: String? = "/fhir/Observation/_history?_count=1000"
        while let path = next {
            let page = try await read(path)
            for entry in page["entry"] as? [[String: Any]] ?? [] {
                guard let resource = entry["resource"] as? [String: Any],
                    let id = resource["id"] as? String,
                    let version = (resource["meta"] as? [String: Any])?["versionId"] as? String,
                    let number = Int(version),
                    let value = (resource["code"] as? [String: Any])?["text"] as? String
                else { throw Network.Problem(description: "\(name) serves \(entry)") }
                stored.append(.init(version: .init(resource: id, number: number), value: value))
            }
            let link = (page["link"] as? [[String: String]])?.first { $0["relation"] == "next" }
            next = link?["url"]?.replacingOccurrences(of: url, with: "")
        }
        return stored
    }

    /// Waits until a version of an Observation is final, and verifies its proof.
    func provenPosition(of version: WriteHistory.Version) async throws -> WriteHistory.Position {
        var file: [UInt8] = []
        try await Network.eventually("\(version) is final") {
            let answer = try await client().get(
                "/api/v1/proofs/Observation/\(version.resource)?version=\(version.number)")
            file = [UInt8](answer.body)
            return answer.status == 200 ? (true, "") : (false, "\(answer)\n\(log.suffix(3_000))")
        }
        let proof = try ProofFile.read(file)
        _ = try ProofVerifier(trust: .genesis([UInt8](proof.genesis)), contracts: .standard).verify(
            file)
        let header = try Header(bytes: [UInt8](proof.seal.header))
        return WriteHistory.Position(
            height: Int(header.height),
            index: Int(proof.subject.leaf) + header.acceptedCount - Int(header.logSize),
            blockHash: "\(BlockHash.of(header: header.bytes))")
    }

    /// The hashes of its blocks, by height.
    func chain() async throws -> [String] {
        var hashes: [String] = []
        var before: Int? = .max
        while let end = before {
            let page = try await read("/api/v1/ledger/main/blocks?count=100&before=\(end)")
            hashes += (page["blocks"] as? [[String: Any]] ?? []).map { $0["hash"] as? String ?? "" }
            before = page["before"] as? Int
        }
        return hashes.reversed()
    }

    private func read(_ path: String) async throws -> [String: Any] {
        let answer = try await client().get(path)
        guard answer.status == 200 else {
            throw Network.Problem(description: "\(name): \(path): \(answer)")
        }
        return answer.object
    }
}
