package import HTTPTypes
import Identity
package import LedgerCore

/// The cookie that holds a session's secret.
///
/// Browsers keep cookies by host, not by port: the node's id in the name keeps the sessions of two
/// nodes on one machine apart.
package struct SessionCookie: Sendable {
    package let name: String

    package init(name: String) { self.name = name }

    /// The cookie of a node.
    package init(node: Identifier) { name = "cairn-\(node.description.prefix(8))" }

    /// The secret that a request carries; `nil` where there is none, or more than one.
    func secret(_ fields: HTTPFields) -> String? { value(fields, bytesMax: 64) }

    /// What a cookie of this name holds.
    package func value(_ fields: HTTPFields, bytesMax: Int) -> String? {
        var found: [Substring] = []
        for line in fields[values: .cookie] {
            for pair in line.split(separator: ";") {
                let pair = pair.drop { $0 == " " }
                if pair.hasPrefix(name + "=") { found.append(pair.dropFirst(name.count + 1)) }
            }
        }
        guard found.count == 1, found[0].utf8.count <= bytesMax else { return nil }
        return String(found[0])
    }

    /// Sets it: out of reach of scripts and of other sites, until the session's hard end.
    package func set(_ secret: String, isSecure: Bool) -> String {
        attributes("\(name)=\(secret)", seconds: Sessions.sessionLifetimeMs / 1_000, isSecure)
    }

    /// Takes it away.
    package func removal(isSecure: Bool) -> String { attributes("\(name)=", seconds: 0, isSecure) }

    private func attributes(_ pair: String, seconds: UInt64, _ isSecure: Bool) -> String {
        pair + "; Path=/; HttpOnly; SameSite=Strict; Max-Age=\(seconds)"
            + (isSecure ? "; Secure" : "")
    }
}

/// CSRF checks for requests with a session cookie.
///
/// The cookie only identifies the browser. Another site can make a browser send requests, but
/// cannot mark them as same-origin or read the guard token.
package enum SessionGuard {
    static let field = HTTPField.Name.own("X-Cairn-Guard")
    private static let site = HTTPField.Name.own("Sec-Fetch-Site")
    private static let mode = HTTPField.Name.own("Sec-Fetch-Mode")

    /// Whether a read comes from the console itself, or is a top-level navigation.
    static func allowsReading(_ head: HTTPRequest) -> Bool {
        guard let site = head.headerFields[site] else { return true }
        return site == "same-origin" || site == "none"
            || head.headerFields[mode] == "navigate"
    }

    /// Whether a change is same-origin and carries the session's guard token.
    static func allowsChange(_ head: HTTPRequest, _ session: Session, at address: PublicURL) -> Bool
    {
        isSameOrigin(head, at: address) && head.headerFields[field] == session.guardToken
    }

    /// Whether `Sec-Fetch-Site` and `Origin` are absent or name this origin. Clients other than
    /// browsers send neither, and are not subject to CSRF.
    static func isSameOrigin(_ head: HTTPRequest, at address: PublicURL) -> Bool {
        if let site = head.headerFields[site], site != "same-origin" { return false }
        guard let origin = head.headerFields[.origin] else { return true }
        let authority = head.authority ?? ""
        return origin == "http://\(authority)" || origin == "https://\(authority)"
            || origin == address.webOrigin
    }

    static func isChange(_ method: HTTPRequest.Method) -> Bool {
        method != .get && method != .head
    }
}
