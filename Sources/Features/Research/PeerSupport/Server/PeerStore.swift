import AuditReports
import CairnKit
import FoundationEssentials

/// The profiles of this member's patients, and the messages that they sent.
///
/// A message has its sender's profile as a source, so it is erased with that.
final class PeerStore: Sendable {
    /// Of what one patient wrote to another, the newest are shown: this much text, and this many.
    private static let sentBytesMax = 200_000
    private static let sentMax = 5_000

    private let records: Records
    let profiles: PatientRecordStore<Profile>
    let messages: PatientRecordStore<SentMessage>
    /// By person, while they join.
    private let turns = KeyedMutex()

    init(_ context: NodeContext) {
        records = context.records
        profiles = PatientRecordStore(context)
        messages = PatientRecordStore(context)
    }

    private static let unknown = NodeError(
        .notFound, "you have no such pseudonym", hint: "`cairn peer-support list` shows yours")

    private func profiles(withKeys keys: [String], newest: Int = .max) async throws -> [Profile] {
        var found: [String: Profile] = [:]
        for key in keys {
            for entry in try await profiles.all(withKey: key, newest: newest) {
                found[entry.value.pseudonym] = entry.value
            }
        }
        return Array(
            found.values.sorted { ($0.joinedMs, $0.pseudonym) > ($1.joinedMs, $1.pseudonym) }
                .prefix(newest))
    }

    /// Those that have one of some codes and that others can reach, the newest first.
    func profiles(sharing codes: [String], newest: Int) async throws -> [Profile] {
        try await profiles(withKeys: codes.map(Profile.key(code:)), newest: newest)
            .filter(isPresent)
    }

    /// The caller's own, the newest first.
    func profiles(of caller: Caller) async throws -> [Profile] {
        try await profiles(withKeys: [Profile.key(person: "\(caller.person)")])
    }

    func profile(_ pseudonym: String, of caller: Caller) async throws -> Profile {
        guard let profile = try await profiles.get(pseudonym)?.value,
            profile.person == "\(caller.person)"
        else { throw Self.unknown }
        return profile
    }

    /// A profile that others can reach: its Patient has not been deleted.
    func present(_ pseudonym: String) async throws -> Profile? {
        guard let profile = try await profiles.get(pseudonym)?.value, try isPresent(profile) else {
            return nil
        }
        return profile
    }

    private func isPresent(_ profile: Profile) throws -> Bool {
        try Identifier(hex: profile.patient).flatMap { try records.index.current(record: $0) }?
            .deleted == false
    }

    /// - Returns: its record.
    @discardableResult
    func add(_ profile: Profile) async throws -> Identifier {
        let turn = await turns.take([profile.person])
        defer { turn.end() }
        let own = try await profiles(withKeys: [Profile.key(person: profile.person)])
        guard !own.contains(where: { $0.shares(profile.codes) }) else {
            throw NodeError(.conflict, "you have already joined for this condition")
        }
        return try await profiles.put(profile).record
    }

    func update(_ pseudonym: String, _ change: (inout Profile) throws -> Void) async throws {
        try await profiles.update(pseudonym) { known in
            guard var profile = known else { throw Self.unknown }
            try change(&profile)
            return profile
        }
    }

    /// Removes a profile with all that it sent.
    func remove(_ pseudonym: String) async throws { try await profiles.remove(pseudonym) }

    /// The oldest first.
    func sent(by pseudonym: String, to peer: String) async throws -> [PeerMessage] {
        let key = SentMessage.key(from: pseudonym, to: peer)
        var bytes = 0
        let newest = try await messages.all(withKey: key, newest: Self.sentMax).reversed()
            .map(\.value.message).prefix { message in
                bytes += message.text.utf8.count
                return bytes <= Self.sentBytesMax
            }
        return newest.reversed()
    }

    /// - Returns: its record.
    func append(_ message: PeerMessage, by pseudonym: String, to peer: String) async throws
        -> Identifier
    {
        guard let sender = try await profiles.get(pseudonym) else { throw Self.unknown }
        var random = SystemRandomNumberGenerator()
        let id = "\(Identifier(using: &random))"
        return try await messages.put(
            SentMessage(message, id: id, by: sender.value, sender.row.record, to: peer)
        ).record
    }
}

extension PeerStore: RecipientSource {
    func recipients(ofRecordsBy person: Identifier) async throws -> [Identifier: String] {
        guard await profiles.gate.isOpen() else { return [:] }
        var names: [Identifier: String] = [:]
        for entry in try await profiles.all(withKey: Profile.key(person: "\(person)")) {
            names[entry.row.record] = "Patients with your condition (peer support)"
            for peer in entry.value.contacts.keys {
                let key = SentMessage.key(from: entry.value.pseudonym, to: peer)
                for found in try messages.rows(withKey: key) {
                    names[found.row.record] = "\(peer) (peer support)"
                }
            }
        }
        return names
    }
}

extension PeerStore: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let caller = reader.request.caller
        guard caller.scope == nil, await profiles.gate.isOpen() else { return [] }
        return try await profiles(of: caller).flatMap { profile in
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
