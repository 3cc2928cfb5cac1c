package import Backup
package import CairnKit
import FoundationEssentials
import Glibc

/// Puts a member's keys together again out of what their holders let go.
///
/// No holder is believed alone: a part counts where it has the digest that enough holders name, and
/// whoever gives another part, or names others, is named.
package struct EscrowRecovery: Sendable {
    /// Who keeps the keys, as a backup of the data says it.
    package let plan: WireEscrowPlan
    private let network: Digest
    private let key: XWingMLKEM768X25519.PrivateKey

    /// What one holder has let go, by its address.
    private var offers: [String: [Offer]] = [:]
    /// Holders that have something, let go or not.
    private var keepers: Set<String> = []

    private struct Offer {
        let deposit: WireEscrowDeposit
        /// `nil` where it does not open, or is not what the deposit says.
        let part: SplitSecret.Part?
        /// Of all that is the same for every holder.
        let common: Digest
    }

    /// The keys' file, and what opens it.
    package struct Found: Sendable {
        package let deposit: Identifier
        package let createdMs: UInt64
        /// Addresses of those who have the file.
        package let holders: [String]
        /// What the keys' file, or an emergency set, is sealed under.
        let secret: [UInt8]
        let digest: Digest
        let fileBytes: UInt64
    }

    /// - Parameters:
    ///   - target: the folder of a backup whose keys are in escrow.
    ///   - key: to which holders let their parts go; the same one goes on with what began.
    package init(backup target: String, key: OfflineKey) throws {
        let manifest = try BackupTarget(path: DataDirectory(target).path).read()
        guard let manifest, let network = Digest(manifest.network) else {
            throw NodeError(
                .notFound, "\(target) contains no complete backup",
                hint: "specify the directory that was passed to cairn backup --to")
        }
        guard manifest.hasEscrow else {
            throw NodeError(
                .notFound, "the keys of this backup are in a file, not in escrow",
                hint: "use cairn restore with that file")
        }
        self.init(plan: manifest.escrow, network: network, key: key)
    }

    init(plan: WireEscrowPlan, network: Digest, key: OfflineKey) {
        self.plan = plan
        self.network = network
        self.key = key.key
    }

    private var publicKey: Data { key.publicKey.rawRepresentation }

    /// The member whose keys they are, and the name of the key to which they have to be let go.
    package var owner: Identifier { Identifier(plan.owner) ?? .random() }
    package var keyName: Digest { EscrowRelease.name(of: [UInt8](publicKey)) }

    /// What is asked of each holder, at ``EscrowPath/request``.
    package var request: [UInt8] { Wire.encode(wire()) }

    func wire(_ deposit: Identifier? = nil, offset: UInt64 = 0) -> WireEscrowRequest {
        var request = WireEscrowRequest()
        request.owner = plan.owner
        request.key = publicKey
        request.deposit = (deposit?.bytes ?? []).field
        request.offset = offset
        return request
    }

    /// Takes a holder's answer.
    ///
    /// - Returns: whether it has let anything go.
    package mutating func take(_ answer: [UInt8], from holder: String) throws -> Bool {
        let answer = try Wire.decode(
            WireEscrowAnswer.self, from: answer, what: "answer", limitBytes: EscrowLimit.answerBytes
        )
        if answer.kept > 0 { keepers.insert(holder) }
        // Of each deposit a holder has one part: with more it could make one up by itself.
        var known: Set<Data> = []
        offers[holder] = answer.deposits.filter {
            $0.owner == plan.owner && known.insert($0.deposit).inserted
        }.map(offer)
        return !answer.deposits.isEmpty
    }

    private func offer(_ deposit: WireEscrowDeposit) -> Offer {
        var common = deposit
        common.number = 0
        common.sealed = Data()
        let index = Int(deposit.number) - 1
        let bytes = EscrowSeal.open(
            [UInt8](deposit.sealed), with: key, context: EscrowDraft.context(network, deposit))
        var part: SplitSecret.Part?
        if let bytes, let number = UInt8(exactly: deposit.number),
            deposit.parts.indices.contains(index),
            Digest.sha256(bytes).bytes.field == deposit.parts[index]
        {
            part = SplitSecret.Part(number: number, bytes: bytes)
        }
        return Offer(
            deposit: deposit, part: part, common: Digest.sha256(Wire.encode(common)))
    }

    /// Holders that have nothing of this member's, as far as they were asked.
    package var withoutKeys: [String] {
        offers.keys.filter { !keepers.contains($0) }.sorted()
    }

    /// Holders whose part was altered, or who say something else of a deposit than most.
    package var altered: [String] {
        var counts: [Data: [Digest: Int]] = [:]
        for offer in offers.values.joined() {
            counts[offer.deposit.deposit, default: [:]][offer.common, default: 0] += 1
        }
        return offers.filter { _, offers in
            offers.contains { offer in
                let all = counts[offer.deposit.deposit] ?? [:]
                return offer.part == nil || (all[offer.common] ?? 0) < (all.values.max() ?? 0)
            }
        }.map(\.key).sorted()
    }

    /// Holders that lack the newest deposit that anybody has released, as after they were offline,
    /// each with the time of its own newest. Shares of different deposits do not combine.
    package var outdated: [(holder: String, createdMs: UInt64)] {
        let times = offers.compactMapValues { offers in
            offers.filter { $0.part != nil }.map(\.deposit.createdMs).max()
        }
        let newest = times.values.max() ?? 0
        return times.filter { $0.value < newest }.sorted { $0.key < $1.key }
            .map { (holder: $0.key, createdMs: $0.value) }
    }

    /// The newest keys for which enough parts are here; `nil` while there are none.
    package func found() throws -> Found? {
        var groups: [Digest: [(holder: String, offer: Offer)]] = [:]
        for (holder, offers) in offers {
            for offer in offers where offer.part != nil {
                groups[offer.common, default: []].append((holder, offer))
            }
        }
        let whole = groups.values.filter { group in
            let deposit = group[0].offer.deposit
            let numbers = Set(group.map(\.offer.deposit.number))
            // Fewer than the member chose could say that they suffice, and bring other keys.
            let wanted = max(
                Int(deposit.threshold), min(Int(plan.threshold), deposit.parts.count))
            return SplitSecret.isSound(
                threshold: Int(deposit.threshold), of: deposit.parts.count)
                && numbers.count >= wanted
        }
        let newest = whole.max { $0[0].offer.deposit.createdMs < $1[0].offer.deposit.createdMs }
        guard let newest, let deposit = newest.first?.offer.deposit,
            let id = Identifier(deposit.deposit), let digest = Digest(deposit.file)
        else { return nil }
        var parts: [UInt8: SplitSecret.Part] = [:]
        for case let part? in newest.map(\.offer.part) { parts[part.number] = part }
        let secret = try SplitSecret.combine(
            Array(parts.values.sorted { $0.number < $1.number }.prefix(Int(deposit.threshold))))
        return Found(
            deposit: id, createdMs: deposit.createdMs, holders: newest.map(\.holder).sorted(),
            secret: secret, digest: digest, fileBytes: deposit.fileBytes)
    }

    /// Fetches the keys' file from one of its holders, and beside it the log of its rows.
    ///
    /// - Parameter post: asks a holder at ``EscrowPath/file``.
    /// - Throws: `NodeError` where none of them has it as it was; each is named.
    package func fetch(
        _ found: Found, to path: String,
        _ post: (_ holder: String, _ request: [UInt8]) async throws -> [UInt8]
    ) async throws {
        var problems: [String] = []
        for holder in found.holders {
            do {
                if try await fetch(found, to: path, from: { try await post(holder, $0) }) { return }
                problems.append("\(holder): the file was altered")
            } catch {
                problems.append("\(holder): \(error.nodeMessage)")
            }
        }
        Self.removeFetched(path)
        throw NodeError(
            .damaged,
            "no holder returned an intact key file: "
                + problems.joined(separator: "; "),
            hint: "ask another holder to release its share too")
    }

    /// Whether a holder has both files as they were.
    private func fetch(
        _ found: Found, to path: String, from post: ([UInt8]) async throws -> [UInt8]
    ) async throws -> Bool {
        func copy(_ start: UInt64, _ count: UInt64, to path: String) async throws -> Digest {
            let file = try FileStream(creating: path)
            var done: UInt64 = 0
            while done < count {
                let piece = try await post(Wire.encode(wire(found.deposit, offset: start + done)))
                if piece.isEmpty { break }
                try file.write(Array(piece.prefix(Int(clamping: count - done))))
                done += UInt64(piece.count)
            }
            try file.sync()
            return try FileStream(reading: path).digest().digest
        }
        Self.removeFetched(path)
        guard try await copy(0, found.fileBytes, to: path) == found.digest else { return false }
        let passphrase = KeysBackup.passphrase(found.secret)
        guard let log = try KeyRowLog.Reference.read(path, passphrase: passphrase) else {
            return true
        }
        return try await copy(found.fileBytes, log.sizeBytes, to: KeyRowLog.path(beside: path))
            == log.digest
    }

    /// Removes what `fetch` wrote.
    static func removeFetched(_ path: String) {
        for file in [path, KeyRowLog.path(beside: path)] { unlink(file) }
    }

    /// Makes the node's folder from the backup and the keys.
    ///
    /// - Parameter keys: the file that `fetch` wrote.
    package func restore(
        _ found: Found, from target: String, keys: String, to directory: DataDirectory,
        features: [any Feature.Type]
    ) async throws -> Restore.Summary {
        try await Restore(from: target, keys: keys, to: directory, features: features).run(
            passphrase: KeysBackup.passphrase(found.secret))
    }
}
