/// Why a view is invalid, or has no rows for a resource. It never quotes a resource's values.
package struct ViewError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The element of the ViewDefinition, such as `select[0].column[1].path`; empty for the whole.
    package let element: String
    /// The cause, and what is expected.
    package let message: String

    init(_ element: String, _ message: String) {
        self.element = element
        self.message = message
    }

    /// The element and the message.
    package var description: String { element.isEmpty ? message : "\(element): \(message)" }
}

/// Bounds on what a view may cost.
enum ViewLimits {
    /// A ViewDefinition as JSON; the widest published ones have some 20 KiB.
    static let definitionBytesMax = 1 << 20
    /// Columns of a table: as many as PostgreSQL allows.
    static let columnsMax = 1_600
    /// Cells made for one resource. Sibling `forEach`s multiply their rows, all in memory at once.
    static let cellsMax = 2_000_000
    /// Levels of a `repeat`. JSON is not nested deeper, so a path that gets further goes in
    /// circles.
    static let repeatDepthMax = 100
    /// One JSON value that is parsed whole, as in a request to a node.
    static let documentBytesMax = 32 << 20
    /// Output that is held in memory, as for a page of a search.
    static let outputBytesMax = 32 << 20
}
