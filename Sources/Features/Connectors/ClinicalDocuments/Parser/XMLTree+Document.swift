package import FHIRXML

extension XMLTree {
    /// Parses UTF-8, UTF-16, Latin-1 or Windows-1252 into the root element, within `XMLLimits`.
    ///
    /// - Throws: `DocumentError`, also for a DOCTYPE, so no entity is expanded or fetched.
    package init(document bytes: [UInt8]) throws(DocumentError) {
        guard bytes.count(where: { $0 == UInt8(ascii: "<") }) <= DocumentLimits.tagsMax else {
            throw DocumentError("the XML has more than \(DocumentLimits.tagsMax) tags")
        }
        // Editors save a file as UTF-8 and leave its declaration as it was.
        let charset = String(validating: bytes, as: UTF8.self) == nil ? nil : "utf-8"
        do { self = try XMLTree(parsing: bytes, charset: charset) } catch {
            throw DocumentError("\(error)")
        }
    }
}
