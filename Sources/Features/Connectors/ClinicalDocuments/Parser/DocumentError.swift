/// Why a document is refused, or one of its entries is not mapped. It quotes no patient data.
package struct DocumentError: Error, Equatable, CustomStringConvertible {
    /// The cause, as a clause.
    package let description: String
    /// Whether the document is well-formed, and a person can decide or correct it.
    package let needsReview: Bool

    static let unknownStatus = DocumentError("its status is not understood", needsReview: true)

    init(_ description: String, needsReview: Bool = false) {
        self.description = description
        self.needsReview = needsReview
    }
}

/// Bounds on one document, beside those of `XMLLimits` and `JSONLimits`.
enum DocumentLimits {
    /// Start and end tags. A tree takes about a hundred bytes for each.
    static let tagsMax = 1_000_000
    /// They are stored in one transaction, which may have 4,096 entries.
    static let resourcesMax = 4_000
    /// Characters that an entry takes from the narrative, such as a radiology report.
    static let textMax = 50_000
    /// Many entries may point to one text. Once this many bytes have been copied, each further
    /// entry gets at most `shortTextMax` characters.
    static let copiedBytesMax = 2 << 20
    static let shortTextMax = 500
    /// As many entries can be listed as could be stored.
    static let omissionsMax = resourcesMax
    /// Characters of the name of an entry or a section in that list.
    static let nameMax = 200
    /// The limit on notes. Nobody reads more than this many.
    static let notesMax = 200
}
