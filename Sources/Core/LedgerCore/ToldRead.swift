/// An audit event for a read of shared copies, forwarded to the custodian
/// (docs/guides/audit-log.md).
extension WireSignedToldRead {
    /// Largest encoded audit event: 64 records and all roles.
    package static let readBytesMax = 4_096

    /// Signed by the node that has the copies.
    package init(_ read: WireToldRead, node: Identifier, signingWith key: SigningKey) throws {
        self.init()
        let bytes = Wire.encode(read)
        self.read = bytes.field
        self.node = node.bytes.field
        signature = try key.sign(Domain.toldRead.prefix + bytes).field
    }

    /// The event, or `nil` if none of `keys` signed it.
    package func verified(by keys: [ParsedKey]) throws(MalformedBytes) -> WireToldRead? {
        let message = Domain.toldRead.prefix + [UInt8](read)
        let signature = [UInt8](signature)
        return keys.contains { $0.verifies(signature, over: message) } ? try said() : nil
    }

    fileprivate func said() throws(MalformedBytes) -> WireToldRead {
        try Wire.decode(
            WireToldRead.self, from: [UInt8](read), what: "forwarded audit event",
            limitBytes: Self.readBytesMax)
    }
}

extension WireAccessReceipt {
    /// The event as another member's node forwarded it, verified on arrival; `nil` for local reads.
    package var there: WireToldRead? { hasTold ? try? told.said() : nil }
}
