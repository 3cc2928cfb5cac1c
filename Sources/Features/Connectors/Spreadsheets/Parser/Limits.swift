/// Bounds of a register. CSV has no nesting.
package enum RegisterLimits {
    /// The rows of one file are stored within one request.
    package static let rowsMax = 10_000
    /// Wider than a paper register, or an export of one.
    package static let columnsMax = 256
    /// A long remark.
    package static let cellBytesMax = 8 * 1024
    /// Titles and export details above the header.
    package static let titleRowsMax = 30
}

/// Why a file or a row cannot be read. It names the row and the column where there is one.
package struct RegisterError: Error, Sendable, Equatable {
    package let message: String
    /// What to do about it.
    package let hint: String?
    /// The import option that resolves the error.
    package let option: String?

    package init(_ message: String, hint: String? = nil, option: String? = nil) {
        self.message = message
        self.hint = hint
        self.option = option
    }
}
