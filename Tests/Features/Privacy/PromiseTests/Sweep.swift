import AsyncHTTPClient
import CairnServer
@testable import Extracts
import Gateway
import HTTPKit
import HTTPTypes
import LedgerCore
import NIOCore
import NIOHTTP1
import Vault

/// Sends GET requests, and finds the markers in the responses.
struct Sweep: Sendable {
    struct Request: Sendable {
        let reader: Reader
        /// The pattern of its route.
        let route: String
        let path: String
        let url: String
        let token: String
        /// Sent as the workstation, by which its audit events are found.
        let tag = "\(Identifier.random())"
    }

    struct Response: Sendable {
        let request: Request
        let status: Int
        /// The numbers of the markers in it.
        let markers: Set<Int>
    }

    private static let table = RouteTable(GatewayServer.providers(StandardFeatures.all))
    static let routes = table.routes.filter { $0.method == .get }

    let client: HTTPClient

    static func route(of path: String) -> String? {
        guard case .found(let route, _) = table.match(.get, path: String(path.prefix { $0 != "?" }))
        else { return nil }
        return route.pattern
    }

    func send(_ request: Request) async throws -> Response {
        var http = HTTPClientRequest(url: request.url)
        http.headers = [
            "authorization": "Bearer \(request.token)", "cairn-workstation": request.tag,
        ]
        let response = try await client.execute(http, timeout: .seconds(120))
        var bytes = [UInt8](buffer: try await response.body.collect(upTo: 64 << 20))
        if bytes.starts(with: "PK".utf8) { bytes = ZipArchive.files(in: bytes).flatMap(\.bytes) }
        return Response(
            request: request, status: Int(response.status.code), markers: Marker.numbers(in: bytes))
    }

    /// Readers ask at the same time, since a node delays its answers to hide their duration.
    func send(_ requests: [Request]) async throws -> [Response] {
        try await withThrowingTaskGroup(of: [Response].self) { group in
            for own in Dictionary(grouping: requests, by: \.reader).values {
                group.addTask {
                    var responses: [Response] = []
                    for request in own { responses.append(try await send(request)) }
                    return responses
                }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
    }
}
