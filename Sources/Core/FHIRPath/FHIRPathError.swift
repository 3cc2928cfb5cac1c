/// Why an expression was refused. Messages name types and elements, never a resource's values.
package struct FHIRPathError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The stage that refused it.
    package enum Kind: Sendable {
        case syntax
        /// It does not fit the type that it is applied to.
        case semantic
        case evaluation
        /// It is beyond one of `FHIRPathLimits`.
        case limit
    }

    /// The stage that refused the expression.
    package let kind: Kind
    /// The cause, and what is expected.
    package let message: String
    /// Where in the expression, in bytes of UTF-8 counted from 1.
    package var position: Int?

    /// The message with its position.
    package var description: String {
        position.map { "\(message) (at position \($0))" } ?? message
    }

    static func syntax(_ message: String, at position: Int) -> Self {
        Self(kind: .syntax, message: message, position: position)
    }

    static func semantic(_ message: String, at position: Int) -> Self {
        Self(kind: .semantic, message: message, position: position)
    }

    static func evaluation(_ message: String) -> Self { Self(kind: .evaluation, message: message) }
}

/// Bounds on what an expression may cost.
package enum FHIRPathLimits {
    /// Longest expression. The longest of R4, a search parameter, has less than 2 KiB.
    package static let sizeBytesMax = 16 << 10
    /// Deepest nesting of operators, calls and path steps, which are evaluated by recursion.
    package static let depthMax = 100
    /// Steps of one evaluation, each an item or 16 bytes of text: a bound on time and memory.
    package static let stepsMax = 2_000_000
}
