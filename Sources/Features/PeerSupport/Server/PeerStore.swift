import AccessAudit
import AccessPolicy
import FeatureKit
import FoundationEssentials
import Identity
import LedgerCore
import NodeSupport
import Notifications
import RecordStore
import Synchronization

/// The profiles of this member's patients, and the messages that they sent.
///
/// They are no records: staff cannot read them, and the ledger has no trace of them. A contact is
/// written before its messages and removed after them, so no file is left without its profile.
final class PeerStore: Sendable {
    static let profilesFolder = "peer-profiles"
    static let messagesFolder = "peer-messages"
    /// Of what one patient wrote to another; the oldest messages go. A sealed file holds 256 KiB.
    static let sentBytesMax = 200_000

    private let records: Records
    private let profiles, messages: SealedFolder
    /// By pseudonym.
    private let all: Mutex<[String: Profile]>

    init(_ context: NodeContext) throws {
        let path = context.access.directory.path
        let profiles = SealedFolder("\(path)/\(Self.profilesFolder)", context.identity)
        var all: [String: Profile] = [:]
        for bytes in try profiles.names().compactMap(profiles.read) {
            let profile = try JSONDecoder().decode(Profile.self, from: Data(bytes))
            all[profile.pseudonym] = profile
        }
        (records, self.profiles) = (context.records, profiles)
        self.all = Mutex(all)
        messages = SealedFolder("\(path)/\(Self.messagesFolder)", context.identity)
    }

    private static let unknown = NodeError(
        .notFound, "you have no such pseudonym", hint: "`cairn peer-support list` shows yours")

    private static func file(_ pseudonyms: String...) throws -> Identifier {
        let digest = Digest.sha256(Array(pseudonyms.joined(separator: "/").utf8))
        return try Identifier(field: Data(digest.bytes.prefix(Identifier.size)), of: "file")
    }

    /// The newest first.
    func profiles(where isMeant: (Profile) -> Bool) -> [Profile] {
        all.withLock { $0.values.filter(isMeant) }
            .sorted { ($0.joinedMs, $0.pseudonym) > ($1.joinedMs, $1.pseudonym) }
    }

    /// The caller's own.
    func profiles(of caller: Caller) -> [Profile] {
        let person = "\(caller.person)"
        return profiles { $0.person == person }
    }

    func profile(_ pseudonym: String, of caller: Caller) throws -> Profile {
        guard let profile = all.withLock({ $0[pseudonym] }), profile.person == "\(caller.person)"
        else { throw Self.unknown }
        return profile
    }

    /// A profile that others can reach: its Patient has not been deleted.
    func present(_ pseudonym: String) throws -> Profile? {
        guard let profile = all.withLock({ $0[pseudonym] }),
            let record = Identifier(hex: profile.patient),
            try records.index.current(record: record)?.deleted == false
        else { return nil }
        return profile
    }

    func add(_ profile: Profile) throws {
        try all.withLock { all in
            guard
                !all.values.contains(where: {
                    $0.person == profile.person && $0.shares(profile.codes)
                })
            else { throw NodeError(.conflict, "you have already joined for this condition") }
            try write(profile, &all)
        }
    }

    func update(_ pseudonym: String, _ change: (inout Profile) throws -> Void) throws {
        try all.withLock { all in
            guard var profile = all[pseudonym] else { throw Self.unknown }
            try change(&profile)
            try write(profile, &all)
        }
    }

    private func write(_ profile: Profile, _ all: inout [String: Profile]) throws {
        try profiles.write(
            [UInt8](try JSONEncoder().encode(profile)), as: Self.file(profile.pseudonym))
        all[profile.pseudonym] = profile
    }

    /// Removes a profile with all that it sent.
    func remove(_ pseudonym: String) throws {
        try all.withLock { all in
            guard let profile = all[pseudonym] else { return }
            for peer in profile.contacts.keys { try messages.remove(Self.file(pseudonym, peer)) }
            try profiles.remove(Self.file(pseudonym))
            all[pseudonym] = nil
        }
    }

    /// The oldest first.
    func sent(by pseudonym: String, to peer: String) throws -> [PeerMessage] {
        try messages.read(Self.file(pseudonym, peer)).map {
            try JSONDecoder().decode([PeerMessage].self, from: Data($0))
        } ?? []
    }

    func append(_ message: PeerMessage, by pseudonym: String, to peer: String) throws {
        try all.withLock { all in
            guard all[pseudonym]?.contacts[peer] != nil else { throw Self.unknown }
            var kept = try sent(by: pseudonym, to: peer) + [message]
            var bytes = try JSONEncoder().encode(kept)
            while bytes.count > Self.sentBytesMax {
                kept.removeFirst(1 + kept.count / 50)
                bytes = try JSONEncoder().encode(kept)
            }
            try messages.write([UInt8](bytes), as: Self.file(pseudonym, peer))
        }
    }
}

extension PeerStore: ErasureParticipant {
    func erase(_ records: [Identifier], for erasure: Digest) throws {
        let erased = Set(records.map { "\($0)" })
        let gone = profiles { erased.contains($0.patient) || erased.contains($0.condition) }
        for profile in gone { try remove(profile.pseudonym) }
    }
}

extension PeerStore: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) -> [Notice] {
        let caller = reader.request.caller
        guard caller.scope == nil else { return [] }
        return profiles(of: caller).flatMap { profile in
            profile.contacts.compactMap { peer, contact in
                contact.unreadMs.map {
                    Notice(kind: .peerMessage, atMs: $0, about: "\(profile.pseudonym)/\(peer)")
                }
            }
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .peerMessage
            ? "/peer-support/" + notice.about.replacing("/", with: "/peers/") : nil
    }
}
