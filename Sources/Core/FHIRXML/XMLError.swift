/// Why XML cannot be read or written. It may name elements, but never quotes a value or a text:
/// those are patient data.
package struct XMLError: Error, Equatable, Sendable, CustomStringConvertible {
    /// What is wrong.
    package let reason: String
    /// Counted from 1; `nil` where no line is at fault.
    package private(set) var line: Int?

    init(_ reason: String, line: Int? = nil) {
        self.reason = reason
        self.line = line
    }

    /// Line and cause.
    package var description: String {
        "invalid XML\(line.map { " at line \($0)" } ?? ""): \(reason)"
    }

    /// The same error at this line, unless it has one.
    func at(line: Int) -> XMLError { XMLError(reason, line: self.line ?? line) }

    /// A name from the input, as a message may show it.
    static func quoted(_ name: String) -> String {
        "`\(name.unicodeScalars.prefix(XMLLimits.quotedNameMax).map(String.init).joined())`"
    }
}
