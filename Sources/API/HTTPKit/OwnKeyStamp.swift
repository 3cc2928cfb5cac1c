import HTTPTypes
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Actions in a browser session that need the person's own key. The session shows who logged in; a
/// signature in the request shows that they are present.
extension Authenticator {
    /// The person's verified signature on this request; `nil` if it has none.
    ///
    /// `Cairn-Own-Key` is `SECONDS.NONCE.SIGNATURE`, the last two in hex. The signature covers the
    /// method, path, time and nonce, and is accepted once. It does not cover the body, so it allows
    /// break-glass access but not issuing tokens or changing people.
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
        // A cloned passkey must not block break-glass; the console warns about it instead.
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
