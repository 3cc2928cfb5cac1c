import FHIR
package import NodeSupport

/// The request line's target, taken apart. The query may name patients: it is never logged.
package struct RequestTarget: Sendable, Equatable {
    package let path: String
    /// Without the question mark.
    package let query: String?

    package init(_ target: String) {
        var target = target
        guard target.withUTF8({ $0.contains(UInt8(ascii: "?")) }),
            let mark = target.utf8.firstIndex(of: UInt8(ascii: "?"))
        else {
            path = target
            query = nil
            return
        }
        path = String(target[..<mark])
        query = String(target[target.utf8.index(after: mark)...])
    }

    /// Whether errors are written as FHIR has them.
    package var isFHIR: Bool {
        path == "/fhir" || path.hasPrefix("/fhir/") || path.hasPrefix("/directory/")
    }

    /// The name of the FHIR operation that ends the path, without its dollar sign.
    var operation: Substring? {
        guard isFHIR, let last = path.split(separator: "/").last else { return nil }
        return ["$", "%24"].first(where: last.hasPrefix).map { last.dropFirst($0.count) }
    }

    /// The error for a target without a route.
    package var notFound: NodeError {
        guard let operation else { return NodeError(.notFound, "nothing exists at this path") }
        let isName = operation.count <= 64 && operation.allSatisfy { $0.isLetter || $0 == "-" }
        let message = "the operation\(isName ? " $\(operation)" : "") is not supported at this path"
        let hint = "/fhir/metadata lists the operations of each type"
        return NodeError(
            .notFound, message, hint: hint, issues: [Issue(.notSupported, "\(message): \(hint)")])
    }

    /// Whether bodies may be stored files.
    var isBinary: Bool { path == "/fhir/Binary" || path.hasPrefix("/fhir/Binary/") }
}
