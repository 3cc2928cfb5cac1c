package import LedgerCore

extension String {
    /// What follows a prefix; `nil` if it begins otherwise.
    package func without(_ prefix: String) -> String? {
        hasPrefix(prefix) ? String(dropFirst(prefix.count)) : nil
    }

    /// Without white space at its ends.
    package var trimmed: String {
        guard let last = lastIndex(where: { !$0.isWhitespace }) else { return "" }
        return String(self[...last].drop(while: \.isWhitespace))
    }
}

extension Base64 {
    /// Decodes base64 that may be broken into lines.
    package static func decode(mime text: String) -> [UInt8]? {
        decode(String(decoding: text.utf8.filter { $0 > 0x20 }, as: UTF8.self))
    }
}
