import CairnKit
import FoundationEssentials

/// `TARGET/signers`: the public keys of the nodes that write erasure receipts to a backup.
///
/// A restore may have the keys of another node of the member, and the backup's ledger may be older
/// than the signer. So each key is followed by an HMAC that only the member's nodes can compute.
struct ReceiptSigners {
    private let folder: String
    private let identity: NodeIdentity

    private static let label = "cairn/v1/receipt-signer"
    private static let keyBytes = 32
    private static let fileBytesMax = 1_024

    init(_ target: String, _ identity: NodeIdentity) {
        folder = target + "/signers"
        self.identity = identity
    }

    /// Adds this node's first signing key, or repairs its file.
    func add() throws {
        let key = [UInt8](identity.keys.firstStamp.publicKey.rawRepresentation)
        let code = HMAC<SHA256>.authenticationCode(for: identity.node.bytes + key, using: secret)
        let bytes = key + [UInt8](code)
        guard try read(identity.node) != bytes else { return }
        try FileSystem.writePrivate(bytes, to: path(identity.node))
    }

    /// A node's key; `nil` unless a node of this member has added it.
    func key(of node: Identifier) throws -> ParsedKey? {
        guard let bytes = try read(node) else { return nil }
        let key = Array(bytes.prefix(Self.keyBytes))
        let code = Array(bytes.dropFirst(Self.keyBytes))
        let isAuthentic = HMAC<SHA256>.isValidAuthenticationCode(
            code, authenticating: node.bytes + key, using: secret)
        guard isAuthentic else { return nil }
        return .ed25519(try Curve25519.Signing.PublicKey(rawRepresentation: key))
    }

    /// Derived from the member's first storage key, which all its nodes and key backups have.
    private var secret: SymmetricKey {
        let keys = identity.keys
        return HKDF<SHA256>.deriveKey(
            inputKeyMaterial: keys.earlierStorageRoots.last ?? keys.storageRoot,
            info: Array(Self.label.utf8) + [0], outputByteCount: 32)
    }

    private func path(_ node: Identifier) -> String { "\(folder)/\(node)" }

    private func read(_ node: Identifier) throws -> [UInt8]? {
        try FileSystem.readIfPresent(path(node), limitBytes: Self.fileBytesMax)
    }
}
