/// What a member's node says to another of a read of copies: docs/guides/audit-log.md.
extension WireSignedToldRead {
    /// Of 64 records, and of as many roles as anybody has.
    package static let readBytesMax = 4_096

    /// Signed by the node that has the copies.
    package init(_ read: WireToldRead, node: Identifier, signingWith key: SigningKey) throws {
        self.init()
        let bytes = Wire.encode(read)
        self.read = bytes.field
        self.node = node.bytes.field
        signature = try key.sign(Domain.toldRead.prefix + bytes).field
    }

    /// What it says, where one of the keys signed it; else `nil`.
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
    /// What another member's node said of it, which was checked when it came; `nil` where it was
    /// read here.
    package var there: WireToldRead? { hasTold ? try? told.said() : nil }
}
