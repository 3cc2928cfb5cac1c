import BridgesContract
import CairnKit
import FoundationEssentials

/// Posts to the nodes of a bridged network, none of which is trusted.
final class BridgeTransport: Sendable {
    /// Set while this node is its member's primary.
    let environment = Mutex<WorkerEnvironment?>(nil)
    /// These addresses are tried last, so that one that hangs does not delay every message.
    private let failed = Mutex(Set<String>())

    /// Also ends a response that trickles in.
    private static let timeout = Duration.seconds(20)
    /// The other side's own words are kept out of the log.
    private static let causes = [
        403: "does not trust this network's keys, or its clock differs",
        404: "has not voted for the bridge, or the URL is wrong", 409: "has frozen the bridge",
    ]

    /// Tries each of a bridge's addresses until `body` succeeds.
    func withURL<Result>(of bridge: WireBridgeState, _ body: (String) async throws -> Result)
        async throws -> Result
    {
        var last: any Error = CancellationError()
        var urls = bridge.urls.shuffled()
        _ = failed.withLock { failed in urls.partition { failed.contains($0) } }
        for url in urls where !Task.isCancelled {
            do {
                let result = try await body(url)
                failed.withLock { _ = $0.remove(url) }
                return result
            } catch {
                failed.withLock { _ = $0.insert(url) }
                last = error
            }
        }
        let cause = (last as? NodeError)?.message ?? "no valid answer from its addresses"
        throw NodeError(.unavailable, "bridge \(bridge.name): \(cause)", hint: "try again later")
    }

    func post<Body>(_ body: Body, to url: String, _ route: Route<Body, Body>) async throws -> Body {
        guard let outside = environment.withLock({ $0?.outside }) else {
            throw NodeError(.unavailable, "only a member's running primary reaches other networks")
        }
        let bytes = [UInt8](try JSONEncoder().encode(body))
        let answer = try await withTimeout(Self.timeout) {
            try await outside.post(
                url + route.pattern, "application/json", bytes, BridgeRoutes.bodyBytesMax, nil)
        }
        guard answer.status == 200 else {
            let cause = Self.causes[answer.status] ?? "answered with status \(answer.status)"
            throw NodeError(.unavailable, "the other network \(cause)")
        }
        return try JSONDecoder().decode(Body.self, from: Data(answer.body))
    }
}
