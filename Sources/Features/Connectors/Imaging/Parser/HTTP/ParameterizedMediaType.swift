/// A `Content-Type`, or one entry of `Accept`, with its parameters (RFC 9110 section 8.3.1).
package struct ParameterizedMediaType: Sendable {
    /// In lower case, such as `multipart/related`.
    package let type: String
    /// By name in lower case; values are unquoted.
    package let parameters: [String: String]

    /// Reads the first entry of a field.
    package init?(_ field: String) {
        guard let first = Self.entries(field).first else { return nil }
        self = first
    }

    private init?(segments: [[UInt8]]) {
        func text(_ bytes: ArraySlice<UInt8>) -> String {
            String(decoding: bytes.trimmed, as: UTF8.self)
        }
        type = text(segments[0][...]).lowercased()
        guard !type.isEmpty else { return nil }
        var parameters: [String: String] = [:]
        // Some clients put the transfer syntax inside the quotes of `type`.
        for pair in segments.dropFirst().flatMap({ $0.split(separator: UInt8(ascii: ";")) }) {
            guard let mark = pair.firstIndex(of: UInt8(ascii: "=")) else { continue }
            parameters[text(pair[..<mark]).lowercased()] = text(pair[(mark + 1)...])
        }
        self.parameters = parameters
    }

    /// What an `Accept` field accepts, best first. No field accepts everything.
    package static func accepted(_ field: String?) -> [Self] {
        let stated = entries(field ?? "")
        return (stated.isEmpty ? entries("*/*") : stated).filter { $0.weight > 0 }
            .sorted { ($0.weight, $0.specificity) > ($1.weight, $1.specificity) }
    }

    /// Whether this range includes a media type.
    package func includes(_ mediaType: String) -> Bool { Self.range(type, includes: mediaType) }

    /// Whether this range includes a `multipart/related` body with parts of a media type.
    package func includesParts(of mediaType: String) -> Bool {
        includes("multipart/related")
            && Self.range(parameters["type"]?.lowercased() ?? "*/*", includes: mediaType)
    }

    private static func range(_ range: String, includes type: String) -> Bool {
        // Editions of PS3.18 before 2021 had "x-" names.
        range == "*/*" || range == type || range == "image/x-" + type.drop(prefix: "image/")
            || range.hasSuffix("/*") && type.hasPrefix(range.dropLast())
    }

    private var weight: Double {
        parameters["q"].flatMap { Double($0) }.flatMap { (0...1).contains($0) ? $0 : nil } ?? 1
    }

    private var specificity: Int { -type.count { $0 == "*" } }

    /// Commas and semicolons inside quotes do not separate.
    private static func entries(_ field: String) -> [Self] {
        var entries: [Self?] = []
        var segments: [[UInt8]] = [[]]
        var isQuoted = false
        var isEscaped = false
        for byte in field.utf8 where entries.count < DICOMLimits.mediaRangesMax {
            switch byte {
            case _ where isEscaped:
                isEscaped = false
                segments[segments.count - 1].append(byte)
            case UInt8(ascii: "\\") where isQuoted: isEscaped = true
            case UInt8(ascii: "\""): isQuoted.toggle()
            case UInt8(ascii: ";") where !isQuoted: segments.append([])
            case UInt8(ascii: ",") where !isQuoted:
                entries.append(Self(segments: segments))
                segments = [[]]
            default: segments[segments.count - 1].append(byte == 0x09 ? 0x20 : byte)
            }
        }
        return (entries + [Self(segments: segments)]).compactMap { $0 }
    }
}
