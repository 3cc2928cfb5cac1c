package import FHIR
import Glibc
import LedgerCore

/// Finds the files that a resource references by URL, in any element.
package enum Attachments {
    /// The ids of all `Binary` resources referenced in a `url` element, sorted.
    package static func ids(in resource: JSONView) -> [String] {
        // Most resources name none, and need not be walked.
        guard hasWord(resource.rawBytes) else { return [] }
        var names = Set<String>()
        collect(resource, into: &names)
        return names.sorted()
    }

    /// The id and optional version of the local file that a URL names, such as an upload's
    /// `Location`.
    package static func file(at url: String) -> (id: String, version: String?)? {
        var parts = url.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        let isWhole = parts[0].contains(":") || url.hasPrefix("//")
        var version: String?
        if parts.count > 3, parts[parts.count - 2] == "_history" {
            version = parts.removeLast()
            parts.removeLast()
        }
        guard parts.count >= 2, parts[parts.count - 2] == "Binary" else { return nil }
        let id = parts[parts.count - 1]
        // An absolute URL may mean another server's file with the same id, unless the id is random.
        // Release 0.3.0 stored local URLs as sent, under any host name.
        guard !isWhole || isRandom(id) else { return nil }
        return (id, version)
    }

    /// Whether an id is one that this server makes, or a UUID.
    private static func isRandom(_ id: String) -> Bool {
        Identifier(hex: id.lowercased().filter { $0 != "-" }) != nil
    }

    private static let word = Array("Binary".utf8)

    private static func hasWord(_ json: ArraySlice<UInt8>) -> Bool {
        json.withUnsafeBytes { bytes in
            var start = 0
            while let base = bytes.baseAddress,
                let found = memchr(base + start, Int32(word[0]), bytes.count - start)
            {
                start = UnsafeRawPointer(found) - base
                if bytes[start...].starts(with: word) { return true }
                start += 1
            }
            return false
        }
    }

    private static func collect(_ view: JSONView, into names: inout Set<String>) {
        for element in view.elements { collect(element, into: &names) }
        for (key, value) in view.members {
            guard key.isString("url"), let url = value.string else {
                collect(value, into: &names)
                continue
            }
            if url.utf8.contains(UInt8(ascii: "/")), let file = file(at: url) {
                names.insert(file.id)
            }
        }
    }
}
