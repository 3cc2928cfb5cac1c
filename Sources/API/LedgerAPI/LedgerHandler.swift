package import HTTPKit
import NodeSupport

/// Answers the routes of the ledger, its log, its people and the node's storage.
struct LedgerHandler: RouteHandler {
    let context: RouteContext

    /// Refuses a path that names a channel which this node does not hold.
    init(context: RouteContext) throws {
        self.context = context
        guard !call.arguments.isEmpty, call.endpoint.pattern.contains("{channel}") else { return }
        try handlers.requireChannel(call)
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
