package import FHIR

/// The path and query of a request.
package enum RequestTarget {
    /// Percent-encodes what may not stand in a request line (RFC 3986), and leaves everything else,
    /// `%` included, as it is: people paste `code=http://loinc.org|8480-6`.
    package static func encoded(_ text: String) -> String {
        var bytes = [UInt8]()
        for byte in text.utf8 {
            if allowed(byte) {
                bytes.append(byte)
            } else {
                bytes.append(UInt8(ascii: "%"))
                bytes.append(digit(byte >> 4))
                bytes.append(digit(byte & 15))
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Percent-encodes one path segment, slashes and question marks included.
    package static func segment(_ text: String) -> String {
        var result = ""
        for byte in text.utf8 {
            let scalar = Unicode.Scalar(byte)
            if byte < 0x80,
                scalar.properties.isAlphabetic || (0x30...0x39).contains(byte)
                    || scalar == "-" || scalar == "." || scalar == "_" || scalar == "~"
            {
                result.unicodeScalars.append(scalar)
            } else {
                result += "%"
                result.unicodeScalars.append(Unicode.Scalar(digit(byte >> 4)))
                result.unicodeScalars.append(Unicode.Scalar(digit(byte & 15)))
            }
        }
        return result
    }

    /// The target of a search result's next page. Only path and query are taken from the link, so
    /// that credentials never go to another host.
    ///
    /// - Parameter prefix: the path of the server's address.
    package static func nextPage(of bundle: JSONView, prefix: String) -> String? {
        let link = bundle.items("link").first { $0["relation"]?.isString("next") ?? false }
        guard var url = link?["url"]?.string?[...] else { return nil }
        for scheme in ["http://", "https://"] where url.hasPrefix(scheme) {
            url = url.dropFirst(scheme.count).drop { $0 != "/" }
        }
        if url.hasPrefix(prefix + "/") { url = url.dropFirst(prefix.count) }
        return encoded(url.hasPrefix("/") ? String(url) : "/fhir/\(url)")
    }

    private static func digit(_ value: UInt8) -> UInt8 { value < 10 ? 0x30 + value : 0x37 + value }

    private static func allowed(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x61...0x7a, 0x41...0x5a, 0x30...0x39: true
        default: "-._~:/?@!$&'()*+,;=%".utf8.contains(byte)
        }
    }
}
