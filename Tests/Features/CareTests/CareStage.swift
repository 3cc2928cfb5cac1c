import AsyncHTTPClient
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Gateway
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import Logging
import NIOCore
import NIOHTTP1
import NodeSupport
import RecordStore
import ServiceLifecycle
import Testing

@testable import NodeTestSupport

/// A member's node behind its HTTP server.
struct Site: Sendable {
    let party: SharingParty
    let port: Int

    /// Runs `body` against a hospital and a clinic that are connected.
    static func withTwo(_ body: (Site, Site) async throws -> Void) async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        try await serving(hospital) { first in
            try await serving(clinic) { try await body(first, $0) }
        }
        try await nodes.stop()
    }

    static func withOne(_ body: (Site) async throws -> Void) async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        try await serving(try SharingParty(node.node, node.caller), body)
        try await node.stop()
        withExtendedLifetime(folder) {}
    }

    private static func serving(_ party: SharingParty, _ body: (Site) async throws -> Void)
        async throws
    {
        let (ports, found) = AsyncStream<Int>.makeStream()
        var logger = Logger(label: "test")
        logger.logLevel = .error
        let server = GatewayServer(
            node: party.node, configuration: GatewayConfiguration(port: 0, version: "0"),
            logger: logger, clock: { TestNode.clock() }, onReady: { found.yield($0) })
        let group = ServiceGroup(configuration: .init(services: [server], logger: logger))
        async let running: Void = group.run()
        var ready = ports.makeAsyncIterator()
        try await body(Site(party: party, port: try #require(await ready.next())))
        await group.triggerGracefulShutdown()
        try await running
    }

    /// Enrols somebody, with a Practitioner if they have a name.
    func hire(_ role: Role, _ name: String? = nil) async throws -> User {
        var random = SystemRandomNumberGenerator()
        let person = Identifier(using: &random)
        var command = WirePeopleCommand()
        command.enrol.person.id = person.bytes.field
        command.enrol.person.member = party.member.bytes.field
        command.enrol.person.keys = [try WalletKey.generate().signingKey.publicKey().wire]
        command.enrol.person.roles = [role.rawValue]
        _ = try await party.stamp("people", Wire.encode(command))
        if let name {
            _ = try await party.create(
                "Practitioner",
                #","identifier":[{"system":"urn:cairn:person","value":"\#(person)"}],"#
                    + #""name":[{"family":"\#(name)"}]"#)
        }
        let token = try party.node.secrets.issuer.issue(
            person: person, member: party.member,
            audience: "cairn/node/\(party.node.identity.node)",
            nowMs: Int64(TestNode.clock()))
        return User(person: "\(person)", port: port, token: token)
    }
}

/// Somebody at the console.
struct User: Sendable {
    typealias Values = [(String, String)]
    typealias Answer = (status: UInt, text: String, location: String)

    let person: String
    let port: Int
    let token: String

    func send(_ path: String, _ values: Values? = nil) async throws -> Answer {
        var request = HTTPClientRequest(url: "http://127.0.0.1:\(port)\(path)")
        request.headers = ["authorization": "Bearer \(token)", "connection": "close"]
        if let values {
            let pairs = values.map { name, value in
                name + "="
                    + value.utf8.map {
                        $0 > 0x2c && $0 < 0x7b && $0 != 0x3d
                            ? String(UnicodeScalar($0)) : "%" + Hex.encode([$0])
                    }.joined()
            }
            request.method = .POST
            request.headers.add(name: "content-type", value: "application/x-www-form-urlencoded")
            request.body = .bytes(ByteBuffer(string: pairs.joined(separator: "&")))
        }
        let response = try await HTTPClient.shared.execute(request, timeout: .seconds(120))
        let text = String(buffer: try await response.body.collect(upTo: 8 << 20))
        return (response.status.code, text, response.headers["location"].first ?? "")
    }

    /// A page, on which `markup` must not have become an element.
    func page(_ path: String) async throws -> String {
        let answer = try await send(path)
        try #require(answer.status == 200, "\(path): \(answer.text)")
        #expect(!answer.text.contains("<img src=x"), "\(path)")
        return answer.text
    }

    /// Submits a form, and gives the page to which it leads.
    @discardableResult
    func save(_ path: String, _ values: Values) async throws -> String {
        let answer = try await send(path, values)
        try #require(answer.status == 204, "\(path): \(answer.text)")
        return answer.location
    }

    /// What a FHIR search finds.
    func find(_ query: String) async throws -> [JSONView] {
        let answer = try await send("/fhir/\(query)")
        try #require(answer.status == 200, "\(query): \(answer.text)")
        return try JSONDocument(parsing: Array(answer.text.utf8)).root.items("entry")
            .filter { $0.at("search.mode") == "match" }.compactMap { $0["resource"] }
    }

    /// The id of the only match.
    func id(_ query: String) async throws -> String {
        let found = try await find(query)
        try #require(found.count == 1, "\(query)")
        return try #require(found[0].at("id"))
    }

    /// The page, once it has these words.
    func page(_ path: String, awaiting words: String) async throws -> String {
        let end = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < end, try await !send(path).text.contains(words) {
            try await Task.sleep(for: .milliseconds(50))
        }
        let text = try await page(path)
        try #require(text.contains(words), "\(path) lacks \(words): \(text)")
        return text
    }
}

extension JSONView {
    /// The scalar at a dotted path, through the first element of each array.
    func at(_ path: String) -> String? {
        path.split(separator: ".").reduce(Optional(self)) { view, key in
            view?[String(key)]?.elementsOrSelf.first { _ in true }
        }?.scalarText
    }
}

/// Ends an attribute, a text area and a drop-down list.
let markup = #""></textarea></select><img src=x onerror=alert(1)>"#
/// How a page shows its end.
let escaped = "&lt;img src=x onerror=alert(1)&gt;"

/// What a browser in UTC sends for a time.
func moment(inMinutes minutes: Int64 = 0) -> String {
    Instant.format(Int64(TestNode.clock()) + minutes * 60_000).prefix(16) + ":00+00:00"
}
