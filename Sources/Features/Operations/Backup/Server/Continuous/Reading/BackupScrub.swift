import CairnKit

/// Checks that a backup's newest state can be restored. It looks for every object, and reads some.
struct BackupScrub {
    /// With a step each hour, an object is read about once a week.
    static let interval = Duration.hours(1)
    private static let stepsPerPass = 168
    /// A step may go on within these, so a small backup is read whole.
    private static let bytesMax = 16 << 20
    private static let timeMax = Duration.seconds(3)

    let history: BackupHistory
    /// A commit that the node knows to be stored.
    let end: LogPosition
    /// The digests of the objects with the node's keys, by name. The node cannot decrypt them.
    let nodeKeys: [String: Digest]

    /// - Parameters:
    ///   - used: blobs that it is known to need.
    ///   - ignored: blobs whose damage is known.
    ///   - isBrief: stop at the limits, however large the backup is.
    /// - Throws: `BackupDamage`.
    func run(used: Set<String>, ignoring ignored: Set<String>, isBrief: Bool) async throws {
        guard let route = try await history.route(to: end) else {
            throw BackupDamage(name: "", description: "its snapshot is missing")
        }
        if let gap = route.gap {
            throw BackupDamage(name: "", description: history.describe(gap: gap))
        }
        try await checkMarks(of: route)
        let blobs = Set(try await history.location.blobs.allNames())
        try require(used, among: blobs)
        let objects = route.parts + route.log
        let names = objects.map(\.name) + blobs.subtracting(ignored)
        let start = ContinuousClock.now
        var bytes = 0
        for (count, place) in names.indices.shuffled().enumerated() {
            let isDue = !isBrief && count < names.count / Self.stepsPerPass
            guard isDue || bytes < Self.bytesMax && start + Self.timeMax > .now else { return }
            guard objects.indices.contains(place) else {
                bytes += try await size(ofBlob: names[place])
                continue
            }
            let content = try await history.read(objects[place])
            bytes += content.count
            try require(Self.blobs(in: content), among: blobs)
        }
    }

    /// The damaged blobs among some. It reads on for as long as it keeps finding them, so that one
    /// new snapshot replaces all that an attack or a failing disk has left.
    func damagedBlobs(among names: Set<String>) async throws -> Set<String> {
        var damaged = Set<String>()
        var start = ContinuousClock.now
        var bytes = 0
        for name in names.shuffled() {
            guard bytes < Self.bytesMax, start + Self.timeMax > .now else { break }
            do { bytes += try await size(ofBlob: name) } catch is BackupDamage {
                damaged.insert(name)
                start = .now
                bytes = 0
            }
        }
        return damaged
    }

    /// 0 for one that has expired meanwhile.
    private func size(ofBlob name: String) async throws -> Int {
        let blobs = history.location.blobs
        do { return try await history.read(name, at: blobs).count } catch let damage as BackupDamage
        {
            if try await blobs.head(name) == nil { return 0 }
            throw damage
        }
    }

    private func require(_ needed: Set<String>, among blobs: Set<String>) throws {
        guard let missing = needed.subtracting(blobs).first else { return }
        throw BackupHistory.damage(missing, at: history.location.blobs, "is missing")
    }

    private static func blobs(in content: [UInt8]) throws -> Set<String> {
        let entries = try BackupEntry.all(in: content)
        var names = Set<String>()
        for entry in entries {
            if entry.kind == .writeBlob {
                names.insert(String(decoding: entry.value, as: UTF8.self))
            }
            if entry.kind == .putPack,
                try PackRecord(row: entry.value).size >= EntryWriter.blobBytesMin
            {
                names.insert(BackupUploader.blobName(entry.key))
            }
        }
        return names
    }

    private func checkMarks(of route: BackupRoute) async throws {
        let marks = history.marks
        let folder = history.location.marks
        let stored = Set(
            try await history.objects(
                of: route.base.series, inBlock: BackupLocation.block(of: route.base.number)))
        if let part = route.parts.first(where: { !stored.contains($0) }) {
            throw BackupHistory.damage(part.name, at: try history.folder(of: part), "is missing")
        }
        guard let generation = marks.all(.generation).last(where: { $0.position <= end }) else {
            throw BackupDamage(name: "", description: "its keys are missing")
        }
        let series = marks.all(.series).filter { $0.series == end.series }
        for copy in ([route.base, generation] + series).flatMap(\.copies) {
            _ = try await history.read(copy.name, at: folder)
        }
        for (name, digest) in nodeKeys
        where try await folder.get(name, nil).map(Digest.sha256) != digest {
            throw BackupHistory.damage(name, at: folder, "is missing or was altered")
        }
    }
}
