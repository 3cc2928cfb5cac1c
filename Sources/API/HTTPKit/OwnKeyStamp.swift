import HTTPTypes
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// What takes somebody's own key, in a browser's session. The session says who logged in; a stamp
/// in the request, that they are there.
extension Authenticator {
    /// The stamp by which a person says that a request is theirs; `nil` where it has none.
    ///
    /// `Cairn-Own-Key` has seconds since 1970, a nonce and the stamp, these two in hexadecimal
    /// digits, with dots between them. The stamp is on method, path and what stands before it, and
    /// counts once. It says nothing of the body, and so opens records in an emergency, and gives no
    /// token and changes no people.
    func ownStamp(
        _ head: HTTPRequest, of person: Identifier, nowMs: UInt64
    ) throws -> EStamp? {
        let path = RequestTarget(head.path ?? "/").path
        guard let text = head.headerFields[.cairnOwnKey],
            case .found(let route, _) = routes.match(head.method, path: path),
            route.traits.contains(.ownKeyInSession)
        else { return nil }
        let parts = text.split(separator: ".").map(String.init)
        guard parts.count == 3, let created = Int64(parts[0]), let bytes = Hex.decode(parts[2]),
            let wire = try? Wire.decode(
                WireStamp.self, from: bytes, what: "stamp",
                limitBytes: GatewayLimits.headerBytesMax),
            let stamp = try? EStamp(wire), stamp.purpose == .author,
            let holder = try people.holder(ofKey: stamp.key), holder.person.id == person
        else { throw Authenticator.noStamp }
        let said = "\(head.method.rawValue) \(path) \(parts[0]).\(parts[1])"
        guard
            try stamp.holds(
                for: Domain.ownKey.digest(Array(said.utf8)), key: holder.key,
                parsed: ParsedKey(holder.key))
        else { throw Authenticator.noStamp }
        let tenant = holder.person.member == home ? person : holder.person.member
        do throws(RequestSignatureError) {
            try replays.admit(
                signer: .sha256(tenant.bytes), name: parts[1], created: created,
                nowSeconds: Int64(clamping: nowMs / 1_000))
        } catch {
            throw NodeError(
                error == .busy ? .busy : .forbidden, error.description,
                hint:
                    "try again; if that fails, check this device's clock"
            )
        }
        // A copy refuses no emergency; the pages tell of it.
        if let answer = stamp.webauthn { passkeys?.take(answer, of: stamp.key) }
        return stamp
    }

    private static var noStamp: NodeError {
        NodeError(
            .forbidden,
            "the signature was not made with one of your registered keys, or is for another "
                + "request",
            hint: "reload the page and try again, or create a new key under “Your keys”")
    }
}

extension HTTPField.Name {
    static let cairnOwnKey = own("Cairn-Own-Key")
}
