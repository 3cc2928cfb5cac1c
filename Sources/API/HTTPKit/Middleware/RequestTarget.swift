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

    /// Whether bodies may be stored files.
    var isBinary: Bool { path == "/fhir/Binary" || path.hasPrefix("/fhir/Binary/") }
}
