import Crypto
import FoundationEssentials

/// `DIR/storage-state`: what a node expects of its backends' labels. No backup copies it, so a
/// restored node owns nothing until it takes over.
struct StorageState: Codable, Hashable, Sendable {
    let member: String
    let node: String
    /// `NodeKeys.labelKey`, kept here so that replacing a disk needs no passphrase.
    let key: [UInt8]
    var epoch: UInt64 = 0
    /// The highest serial that this node has issued. It is saved before any label has it.
    var serial: UInt64 = 0
    /// The highest serial seen at each backend that has been in service.
    var serials: [String: UInt64] = [:]
    /// Backends that were in use before they had labels, and may be unmounted now.
    var inherited: Set<String> = []

    /// Room for some thousand backends.
    private static let bytesMax = 1 << 20

    private static func path(_ directory: DataDirectory) -> String {
        directory.path + "/storage-state"
    }

    /// `nil` if the directory has none.
    static func read(_ directory: DataDirectory) throws -> StorageState? {
        guard let bytes = try FileSystem.readIfPresent(path(directory), limitBytes: bytesMax)
        else { return nil }
        do { return try JSONDecoder().decode(Self.self, from: Data(bytes)) } catch {
            throw NodeError(
                .damaged, "\(path(directory)) is damaged",
                hint: "make sure that no other copy of this node runs, then run "
                    + "`cairn vault provider claim --data \(directory.path)`")
        }
    }

    func write(in directory: DataDirectory) throws {
        try FileSystem.writePrivate(Array(try JSONEncoder().encode(self)), to: Self.path(directory))
    }

    /// Issues a serial above all known ones. It is a time, so that two copies of a node differ.
    mutating func advance() -> BackendLabel.Owner {
        let nowMicroseconds = UInt64(max(0, Date().timeIntervalSince1970) * 1_000_000)
        serial = max(nowMicroseconds, serials.values.reduce(serial, max) + 1)
        return BackendLabel.Owner(member: member, node: node, epoch: epoch, serial: serial)
    }

    /// A backend's label with this owner, authenticated.
    func label(of name: String, owner: BackendLabel.Owner) -> BackendLabel {
        var label = BackendLabel(backend: name, owner: owner)
        let mac = HMAC<SHA256>.authenticationCode(
            for: label.message, using: SymmetricKey(data: key))
        label.mac = Data(mac)
        return label
    }

    /// A decoded label whose HMAC has been checked.
    struct CheckedLabel: Sendable {
        let label: BackendLabel
        fileprivate let isAuthentic: Bool
    }

    /// The result depends only on `key`, so it holds for as long as the label stays the same.
    func check(_ label: BackendLabel) -> CheckedLabel {
        guard let mac = label.mac else { return CheckedLabel(label: label, isAuthentic: false) }
        let isAuthentic = HMAC<SHA256>.isValidAuthenticationCode(
            mac, authenticating: label.message, using: SymmetricKey(data: key))
        return CheckedLabel(label: label, isAuthentic: isAuthentic)
    }

    /// - Parameter floor: the backend's entry in `serials` from before the label was read.
    func judge(_ checked: CheckedLabel, of name: String, floor: UInt64?) -> LabelVerdict {
        let label = checked.label
        if let owner = label.owner, owner.member != member { return .foreign }
        guard label.owner == nil || checked.isAuthentic else { return .damaged }
        guard label.backend == name else { return .misplaced(label.backend) }
        guard let owner = label.owner else { return .blank }
        if owner.epoch > epoch { return .superseded }
        if owner.epoch == epoch, owner.node == node, owner.serial > serial { return .superseded }
        if let floor, owner.serial < floor { return .outdated }
        return owner.epoch < epoch ? .formerOwner : .current
    }
}
