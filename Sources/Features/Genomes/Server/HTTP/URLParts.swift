/// A text as one part of a URL.
func percentEncoded(_ text: some StringProtocol) -> String {
    text.utf8.map { byte in
        byte.isLetter || byte.isDigit || "-._".utf8.contains(byte)
            ? String(Unicode.Scalar(byte)) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16)
    }.joined()
}

/// With its question mark; empty without values.
func queryString(_ values: [String: String?]) -> String {
    let pairs = values.compactMap { name, value in value.map { name + "=" + percentEncoded($0) } }
    return pairs.isEmpty ? "" : "?" + pairs.sorted().joined(separator: "&")
}
