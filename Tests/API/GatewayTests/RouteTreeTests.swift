import HTTPTypes
import Hummingbird
import NodeSupport
import Testing

@testable import HTTPKit
@testable import LedgerAPI

/// Which endpoint a path reaches where several patterns fit it.
struct RouteTreeTests {
    private enum Overlapping: EndpointProvider {
        static let extensionPoints: [Any.Type] = [(any EndpointProvider.Type).self]

        static let endpoints =
            ["/", "/a/{rest...}", "/{x}/b/d", "/a/{y}/c", "/a/b", "/a/$op", "/c/b/e", "/K"]
            .map { endpoint(.get, $0) } + [endpoint(.put, "/{x}/{y}")]

        private static func endpoint(_ method: HTTPRequest.Method, _ pattern: String) -> Endpoint {
            Endpoint(method, pattern, name: pattern, permission: .open, documentation: .text("")) {
                _ in Response(status: .ok)
            }
        }
    }

    @Test(arguments: [
        ("GET", "/", "/"), ("GET", "/a/b", "/a/b"), ("HEAD", "/a/b/", "/a/b"),
        ("GET", "/a/b/c", "/a/{y}/c b"), ("GET", "/a/b/d", "/a/{rest...} b/d"),
        ("GET", "/c/b/d", "/{x}/b/d c"), ("GET", "/a/%24op", "/a/$op"),
        ("PUT", "/a/b", "/{x}/{y} a b"), ("POST", "/a/b", "GET HEAD PUT"),
        ("GET", "/a", ""), ("GET", "//", ""), ("GET", "/a//b", ""), ("GET", "/a/b//", ""),
        ("GET", "a/b", ""), ("GET", "/\u{212A}", ""),
    ])
    func theMostLiteralPatternWins(method: String, path: String, expected: String) throws {
        let method = try #require(HTTPRequest.Method(method))
        let words: [String] =
            switch RouteTable([Overlapping.self]).match(method, path: path) {
            case .found(let route, let arguments): [route.pattern] + arguments
            case .otherMethod(let allowed): allowed.map(\.rawValue)
            case .unknown: []
            }
        #expect(words.joined(separator: " ") == expected)
    }

    @Test func everyEndpointIsReached() {
        for route in RouteTable.standard.routes {
            let match = RouteTable.standard.match(route.method, path: route.pattern)
            if case .found(let found, _) = match, found === route { continue }
            Issue.record("\(route.operation) is not reached")
        }
    }
}
