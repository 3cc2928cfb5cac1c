/// Why a document is refused, or one of its entries is not mapped. It quotes no patient data.
package struct DocumentError: Error, Equatable, CustomStringConvertible {
    /// The cause, as a clause.
    package let description: String

    init(_ description: String) { self.description = description }
}
