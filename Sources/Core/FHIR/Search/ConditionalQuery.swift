/// The criteria of a conditional create (`If-None-Exist`, `ifNoneExist`) in the forms that clients
/// write.
package enum ConditionalQuery {
    /// The query alone; nil where the text names another type or server.
    ///
    /// `name=value`, `?name=value`, `Type?name=value`, and the same behind a slash or the server's
    /// base. Safe to apply to its own result.
    package static func query(_ text: String, type: String, base: ServerBase?) -> String? {
        guard let mark = text.utf8.firstIndex(of: UInt8(ascii: "?")) else { return text }
        let head = String(text[..<mark])
        // A question mark may also be part of a value.
        guard !head.utf8.contains(UInt8(ascii: "=")) else { return text }
        let place = base?.relative(head) ?? head
        let known = ["", type, "/" + type, (base?.path ?? "") + "/" + type]
        return known.contains(place) ? String(text[text.index(after: mark)...]) : nil
    }

    /// The possible interpretations of a parameter value, form-decoded first. Clients often leave
    /// values in a condition unescaped, so that `+`, `%`, `,` and `\` are literal.
    ///
    /// - Returns: distinct values in search syntax.
    package static func readings(of written: Substring) -> [String] {
        let plusKept = written.split(separator: "+", omittingEmptySubsequences: false)
            .joined(separator: "%2B")
        let decoded =
            [written, plusKept[...]].compactMap { try? QueryString.decode($0.utf8) }
            + [String(written)]
        let literal = decoded.map { value in
            let escaped = value.utf8.flatMap { byte in
                ",\\".utf8.contains(byte) ? [UInt8(ascii: "\\"), byte] : [byte]
            }
            return String(decoding: escaped, as: UTF8.self)
        }
        var seen: Set<String> = []
        return (decoded + literal).filter { seen.insert($0).inserted }
    }

    /// The error message for unsupported criteria.
    package static func refusal(type: String) -> String {
        "The criteria must be a query for the type that is created, such as "
            + "\(type)?identifier=system|value"
    }
}
