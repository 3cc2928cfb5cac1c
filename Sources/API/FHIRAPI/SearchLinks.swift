import FHIR
package import HTTPKit
import Identity
import LedgerCore

/// The links of a page. They repeat the query, so they must go only to the client.
package struct SearchLinks {
    package let base: String
    /// As sent.
    package let query: String
    /// Set by ``paged(next:for:)``.
    package private(set) var previous: String?

    /// - Parameter ignored: parameters that had no effect, and so are left out of the links.
    package init(base: String, query: String, without ignored: Set<String> = []) {
        self.base = base
        guard !ignored.isEmpty else {
            self.query = query
            return
        }
        let kept = query.split(separator: "&", omittingEmptySubsequences: false).filter { pair in
            !ignored.contains(
                (try? QueryString.decode(pair.prefix { $0 != "=" }.utf8)) ?? "")
        }
        self.query = kept.joined(separator: "&")
    }

    package var own: String { query.isEmpty ? base : "\(base)?\(query)" }

    package func next(_ cursor: String) -> String { link(at: SearchLinks.encoded(cursor)) }

    /// The link to the page at an encoded cursor, or without one to the first.
    private func link(at cursor: String) -> String {
        let kept = query.utf8.split(separator: UInt8(ascii: "&")).filter {
            !$0.starts(with: "_cursor=".utf8)
        }.map { String(Substring($0)) }
        let all = kept + (cursor.isEmpty ? [] : ["_cursor=\(cursor)"])
        return all.isEmpty ? base : "\(base)?" + all.joined(separator: "&")
    }

    /// The links with `previous`, if the node remembers how this caller came to the page.
    ///
    /// - Parameter next: the cursor of the next page.
    package func paged(next: String?, for context: RouteContext) -> SearchLinks {
        func value(_ prefix: String) -> String {
            let pair = query.utf8.split(separator: UInt8(ascii: "&")).first {
                $0.starts(with: prefix.utf8)
            }
            return pair.map { String(Substring($0.dropFirst(prefix.utf8.count))) } ?? ""
        }
        // The cursors of one resource's history are version numbers, so they are not unique.
        func page(_ cursor: String) -> Digest {
            let person = context.call.caller?.person.bytes ?? []
            return .sha256(person + Array("\(base) \(value("_count=")) \(cursor)".utf8))
        }
        let own = value("_cursor=")
        let trail = context.handlers.pages
        if let next { trail.note(page(SearchLinks.encoded(next)), follows: own) }
        var links = self
        links.previous = own.isEmpty ? nil : trail.cursor(before: page(own)).map(link(at:))
        return links
    }

    /// Percent-encodes all but unreserved characters (RFC 3986 section 2.3).
    package static func encoded(_ text: String) -> String {
        let hex = Array("0123456789ABCDEF".utf8)
        var result = [UInt8]()
        for byte in text.utf8 {
            switch byte {
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f, 0x7e: result.append(byte)
            default: result += [UInt8(ascii: "%"), hex[Int(byte >> 4)], hex[Int(byte & 15)]]
            }
        }
        return String(decoding: result, as: UTF8.self)
    }
}
