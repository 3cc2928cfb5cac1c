package import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering

/// How a request to another node fared.
package enum RouteTest: Sendable, Equatable {
    case direct
    /// It went through this relay, which may be the asking node itself.
    case relayed(by: Identifier)
    case failed(reason: String)
}

extension PeerNetwork {
    /// Sends a request to every other node in service, the way that shares and member calls go.
    /// The outcomes also stay in `routes.tests`.
    @discardableResult
    package func testRoutes() async throws -> [Identifier: RouteTest] {
        let nodes = try PeerDirectory(state: engine.state).nodes().map(\.id).filter {
            $0 != engine.node && isInService($0) && isInService(engine.node)
        }
        let tests = await withTaskGroup(of: (Identifier, RouteTest).self) { group in
            for node in nodes { group.addTask { (node, await self.testRoute(to: node)) } }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        routes.tests = tests
        return tests
    }

    private func testRoute(to node: Identifier) async -> RouteTest {
        do {
            _ = try await withTimeout(.seconds(isLinkSlow ? 15 : 4)) {
                try await self.post(
                    node, "/peer/v1/head", [], answerBytesMax: WireLimit.headerBytes)
            }
        } catch let error as NodeError {
            return .failed(reason: error.message)
        } catch let refusal as PeerRefusal {
            return .failed(reason: refusal.message)
        } catch {
            return .failed(reason: "it does not answer in time")
        }
        guard mayRelay(to: node), let relay = routes.relay(to: node) else { return .direct }
        return .relayed(by: relay)
    }
}
