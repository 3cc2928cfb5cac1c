/// The request line's target, taken apart. The query may name patients: it is never logged.
package struct RequestTarget: Sendable, Equatable {
    package let path: String
    /// Without the question mark.
    package let query: String?

    package init(_ target: String) {
        let mark = target.utf8.firstIndex(of: UInt8(ascii: "?"))
        path = String(target[..<(mark ?? target.endIndex)])
        query = mark.map { String(target[target.utf8.index(after: $0)...]) }
    }

    /// Whether errors are written as FHIR has them.
    package var isFHIR: Bool {
        path == "/fhir" || path.hasPrefix("/fhir/") || path.hasPrefix("/directory/")
    }

    /// Whether bodies may be stored files.
    var isBinary: Bool { path == "/fhir/Binary" || path.hasPrefix("/fhir/Binary/") }
}
