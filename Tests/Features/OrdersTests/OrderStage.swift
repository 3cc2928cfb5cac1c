import AccessPolicy
import AsyncHTTPClient
import FHIR
import FeatureKit
import Foundation
import Gateway
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import Logging
import NIOCore
import NIOHTTP1
import NodeSupport
@testable import NodeTestSupport
import ServiceLifecycle
import Testing

/// Two members in this process, each behind its HTTP server.
struct OrderStage {
    /// A member with the port of its server.
    struct Site {
        let party: SharingParty
        let port: Int

        /// Enrols somebody, with a Practitioner that has their name.
        func staff(_ role: Role, _ name: String) async throws -> Staff {
            let one = try await Speaking(role, at: party)
            try await party.put(
                "Practitioner", "\(one.person)",
                one.identifier + #","name":[{"text":"\#(name)"}],"#
                    + #""telecom":[{"system":"email","value":"\#(one.person)@home.example"}]"#)
            return Staff(site: self, person: one.person)
        }
    }

    let nodes: TwoNodes
    let hospital: Site
    /// Its name is "Clinic".
    let clinic: Site

    /// Markup that every page must show as text.
    static let markup = "<img src=x>"

    /// The hospital has Patient/41, an adult woman.
    static func with(_ body: (OrderStage) async throws -> Void) async throws {
        let nodes = try await TwoNodes()
        let (first, second) = try await nodes.parties()
        try await first.put(
            "Patient", "41",
            #","name":[{"text":"Ada \#(markup)"}],"gender":"female","birthDate":"1970-01-02""#)
        try await serve(first) { hospital in
            try await serve(second) { clinic in
                try await body(OrderStage(nodes: nodes, hospital: hospital, clinic: clinic))
            }
        }
        try await nodes.stop()
    }

    private static func serve(_ party: SharingParty, _ body: (Site) async throws -> Void)
        async throws
    {
        var logger = Logger(label: "test")
        logger.logLevel = .error
        let (ports, found) = AsyncStream<Int>.makeStream()
        let server = GatewayServer(
            node: party.node, configuration: GatewayConfiguration(port: 0, version: "0"),
            logger: logger, clock: party.node.access.clock, onReady: { found.yield($0) })
        let group = ServiceGroup(configuration: .init(services: [server], logger: logger))
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask {
                defer { found.finish() }
                try await group.run()
            }
            var ready = ports.makeAsyncIterator()
            let port = try #require(await ready.next())
            try await body(Site(party: party, port: port))
            await group.triggerGracefulShutdown()
            try await tasks.waitForAll()
        }
    }

    /// Now, as a form sends it.
    var now: String { Instant.format(Int64(nodes.clocks.first())).prefix(19) + "Z" }

    func daysAgo(_ days: Int64) -> String {
        Instant.format(Int64(nodes.clocks.first()) - days * 86_400_000)
    }
}

/// Somebody who works in the console.
struct Staff {
    struct Page {
        let status: UInt
        let text: String
        let location: String?

        /// The value of an input.
        func value(_ name: String) throws -> String {
            let input = try #require(
                text.components(separatedBy: "<input").first { $0.contains(#" name="\#(name)""#) },
                "\(text)")
            let rest = try #require(input.components(separatedBy: #" value=""#).dropFirst().first)
            return String(rest.prefix { $0 != "\"" })
        }

        func shows(_ parts: String...) -> Bool { parts.allSatisfy { text.contains($0) } }
    }

    let site: OrderStage.Site
    let person: Identifier

    func get(_ path: String) async throws -> Page { try await send(.GET, path) }

    func post(_ path: String, _ fields: [String: String] = [:]) async throws -> Page {
        let pairs = fields.map { name, value in
            "\(name)=\(value.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? "")"
        }
        return try await send(
            .POST, path, pairs.joined(separator: "&"), type: "application/x-www-form-urlencoded")
    }

    /// Posts a form that must be accepted; gives the page that follows.
    @discardableResult
    func save(_ path: String, _ fields: [String: String] = [:]) async throws -> String {
        let answer = try await post(path, fields)
        return try #require(answer.location, "\(answer.status) \(answer.text)")
    }

    /// Orders for Patient/41.
    func order(_ test: String, at performer: OrderStage.Site, _ more: [String: String] = [:])
        async throws -> Page
    {
        let fields = [
            "test": test, "priority": "routine", "performer": "\(performer.party.member)",
        ]
        return try await post("/new-order/41", fields.merging(more) { $1 })
    }

    /// Posts the result form of an order, as it is now.
    func report(_ order: String, _ fields: [String: String]) async throws -> Page {
        let seen = try await get(order + "/result").value("seen")
        return try await post(
            order + "/result", fields.merging(["seen": seen]) { first, _ in first })
    }

    /// Waits until a page shows all of some texts.
    @discardableResult
    func wait(_ path: String, for parts: String...) async throws -> Page {
        let end = ContinuousClock.now + .seconds(30)
        while true {
            let page = try await get(path)
            if parts.allSatisfy({ page.text.contains($0) }) { return page }
            try #require(ContinuousClock.now < end, "\(path) lacks \(parts): \(page.text)")
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    func send(
        _ method: HTTPMethod, _ path: String, _ body: String? = nil,
        type: String = "application/json"
    ) async throws -> Page {
        let node = site.party.node
        let token = try node.secrets.issuer.issue(
            person: person, member: site.party.member,
            audience: "cairn/node/\(node.identity.firstNode)", nowMs: Int64(node.access.clock()))
        var request = HTTPClientRequest(url: "http://127.0.0.1:\(site.port)\(path)")
        request.method = method
        request.headers.add(name: "authorization", value: "Bearer \(token)")
        if let body {
            request.headers.add(name: "content-type", value: type)
            request.body = .bytes(ByteBuffer(string: body))
        }
        let response = try await HTTPClient.shared.execute(request, timeout: .seconds(60))
        let text = String(buffer: try await response.body.collect(upTo: 1 << 22))
        if response.headers["content-type"].first?.hasPrefix("text/html") == true {
            #expect(!text.contains(OrderStage.markup), "\(path)")
        }
        return Page(
            status: response.status.code, text: text, location: response.headers["location"].first)
    }
}
