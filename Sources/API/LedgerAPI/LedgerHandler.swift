import FeatureKit
package import HTTPKit
import NodeSupport

/// Answers the routes of the ledger, its log, its people and the node's storage.
struct LedgerHandler: RouteHandler {
    let context: RouteContext
    /// The one that the path names, or `main`.
    let ledger: ChannelLedger

    /// Refuses a path that names a channel which the caller may not use here.
    init(context: RouteContext) throws {
        self.context = context
        let named = context.call.endpoint.channel(in: context.call.arguments)
        ledger = try context.ledger(named: named ?? CairnNode.channel)
    }

    /// Refuses what a private channel does not have.
    func requireMain(for what: String) throws {
        guard !ledger.isMain else { return }
        throw NodeError(
            .notFound, "a private channel has no \(what)",
            hint: "its checkpoints are anchored on main: docs/design/channels.md")
    }
}

/// The query of a ledger route: numbers, each at most once.
package struct LedgerQuery {
    private let parameters: FHIRParameters

    package init(_ call: Call, _ names: Set<String>) throws {
        parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(names)
        guard Set(parameters.rest.map(\.name)).count == parameters.rest.count else {
            throw NodeError(.badRequest, "a parameter is repeated", hint: "send it once")
        }
    }

    /// - Throws: `NodeError.badRequest` for what is no decimal number of 63 bits.
    package func number(_ name: String) throws -> UInt64? {
        try parameters.value(name).map { text in
            guard let number = UInt64(text), String(number) == text, number <= UInt64(Int64.max)
            else {
                throw NodeError(.badRequest, "\(name) must be a non-negative integer")
            }
            return number
        }
    }

    func required(_ name: String) throws -> UInt64 {
        guard let number = try number(name) else {
            throw NodeError(.badRequest, "the parameter \(name) is missing", hint: "add it")
        }
        return number
    }

    func count(usual: Int, atMost limit: Int) throws -> Int {
        guard let count = try number("count") else { return usual }
        guard (1...UInt64(limit)).contains(count) else {
            throw NodeError(.badRequest, "count must be a number from 1 to \(limit)")
        }
        return Int(count)
    }
}
