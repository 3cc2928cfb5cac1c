import FoundationEssentials
import Vault

/// A storage backend's identity and owner, which the backend itself keeps.
struct BackendLabel: Codable, Hashable, Sendable {
    /// Who wrote a label, and when.
    struct Owner: Codable, Hashable, Sendable {
        let member: String
        let node: String
        /// Rises when a restored node takes the backends over. A member's replicas share it.
        let epoch: UInt64
        /// Rises after the backend has changed, so that an old copy of it can be recognised.
        let serial: UInt64
    }

    /// The backend's name in `providers.json`.
    let backend: String
    /// `nil` on a backend that the operator has provided, until the node finds it.
    var owner: Owner?
    /// Present with an owner. Without it, one backend could name a successor and stop the node.
    var mac: Data?

    /// What `mac` covers.
    var message: [UInt8] {
        let fields = owner.map { [$0.member, $0.node, "\($0.epoch)", "\($0.serial)"] } ?? []
        return Array(([backend] + fields).joined(separator: "\n").utf8)
    }

    /// `nil` if the bytes are no label.
    static func decode(_ bytes: [UInt8]) -> BackendLabel? {
        do { return try JSONDecoder().decode(Self.self, from: Data(bytes)) } catch { return nil }
    }

    /// Replaces a backend's label, and creates its directory if it has none.
    func write(to place: any StorageBackend) async throws {
        try await place.put(BackendLabelFile.name, Array(try JSONEncoder().encode(self))[...])
    }
}

/// What a backend's label means to a node.
enum LabelVerdict: Hashable, Sendable {
    /// The only state in which the node uses the backend.
    case current
    /// Never used, unmounted or emptied.
    case unlabelled
    /// Corrupt or forged.
    case damaged
    /// Provided by the operator, and without an owner yet.
    case blank
    /// It still names the owner from which this node has taken over, or was written too late.
    case formerOwner
    /// An old copy, or a disk that has been replaced.
    case outdated
    /// Another member's.
    case foreign
    /// It is the backend of this name, or a clone of it.
    case misplaced(String)
    /// A restored node or a copy of this one has written the label.
    case superseded

    /// The cause and the remedy; `nil` for a backend that is in service.
    func problem(of backend: any StorageBackend, in directory: DataDirectory) -> String? {
        // Computed on demand, because every write asks about backends that are in service.
        var place: String { backend.place }
        var replace: String { Self.replaceCommand(backend.name, directory) }
        var swapBack: String { "put the right one back, or mount an empty one and run \(replace)" }
        switch self {
        case .current: return nil
        case .unlabelled:
            return "\(place) has no label; mount it or, if it is a replacement, run \(replace)"
        case .damaged: return "the label at \(place) is damaged; run \(replace)"
        case .blank, .formerOwner:
            return "\(place) waits for its label; if that lasts, let the node's user write there"
        case .outdated:
            return "\(place) is an old copy; put the current one back, or run \(replace)"
        case .foreign: return "\(place) belongs to another member; \(swapBack)"
        case .misplaced(let name):
            return "\(place) holds backend \(name) or a clone of it; \(swapBack)"
        case .superseded:
            return "a restored node or a copy of this one has taken over \(place); retire this "
                + "node, or stop both and run `cairn vault provider claim --data "
                + "\(directory.path)` to go on without the other's writes"
        }
    }

    static func replaceCommand(_ name: String, _ directory: DataDirectory) -> String {
        "`cairn vault provider replace \(name) --data \(directory.path)`"
    }
}
