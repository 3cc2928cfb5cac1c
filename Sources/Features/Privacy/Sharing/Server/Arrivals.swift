import CairnKit
import Erasure
import FoundationEssentials

/// A copy that was opened and checked, and is to be kept.
struct ArrivedCopy: Sendable {
    let held: HeldCopy
    let sidecar: Sidecar
    let content: [UInt8]
    let secret: Digest
    let commitment: Commitment
    /// Of the transaction that wrote it.
    let height: UInt64
    /// Whether it lies in the vault already.
    var isSealed = false

    func indexed(for index: RecordIndex) throws -> IndexedCopy {
        IndexedCopy(
            version: try IndexedVersion(
                sidecar: sidecar, content: content, locator: held.locator,
                contributors: index.contributors, parameters: index.parameters),
            transaction: held.transaction, height: height)
    }
}

/// The versions of one batch.
struct Arrivals {
    private(set) var copies: [ArrivedCopy] = []
    /// Files that they name.
    private(set) var files: [WireWantedFile] = []
    /// Whether nothing more of any of them is to come.
    private(set) var isWhole = true
    /// The place of a version of which more could come, and need not.
    private(set) var passed: (height: UInt64, locator: Data)?
    /// The records whose excerpts give way to a fuller copy, by the share that brought them.
    private(set) var outgrown: [Digest: Set<Identifier>] = [:]
    private let share: Digest
    private let custodian: Identifier
    private let ring: Ring
    private let receiver: ShareReceiver
    /// Of a file that was asked for, the record that names it.
    private let namedBy: Identifier?
    /// The custodian's Patient whom the records are about.
    private let patient: Identifier?
    private let intents: Intents

    /// What accepted transactions wrote, and in which block.
    typealias Intents = [Digest: (height: UInt64, writes: [RecordsCommand.Write])]

    static func intents(_ encoded: [Data], _ state: LedgerState) throws -> Intents {
        var intents = Intents()
        for bytes in encoded {
            let intent = try ReceivedIntent(bytes: [UInt8](bytes))
            guard let place = try state.store.transaction(intent.id) else { continue }
            intents[intent.id] = (place.height, try RecordsCommand.writes(intent.intent.command))
        }
        return intents
    }

    /// A version's place on the ledger.
    private struct Place {
        let record: Identifier
        let version: UInt32
        let locator: Identifier
        let transaction: Digest
        let height: UInt64
        var commitment: Commitment
    }

    /// Opens and checks all of them; refuses a batch of which any does not hold.
    ///
    /// - Parameter intents: by default the batch's own.
    init(
        _ batch: WireShareBatch, _ share: Digest, _ custodian: Identifier, _ ring: Ring,
        _ receiver: ShareReceiver, namedBy: Identifier?, patient: Identifier?,
        intents: Intents? = nil
    ) async throws {
        self.share = share
        self.custodian = custodian
        self.ring = ring
        self.receiver = receiver
        self.namedBy = namedBy
        self.patient = patient
        self.intents = try intents ?? Self.intents(batch.intents, receiver.state)
        var seen: Set<Data> = []
        for version in batch.versions where seen.insert(version.locator).inserted {
            try await take(version)
        }
    }

    private mutating func take(_ wire: WireSharedVersion) async throws {
        let place = try place(wire)
        // It was erased while it was on its way.
        guard let entry = try receiver.state.record(place.record), entry.erasure.isEmpty else {
            return pass(wire, place)
        }
        guard Identifier(entry.custodian) == custodian, let segment = wire.segments.first else {
            throw refusal(place, "it has a different custodian")
        }
        let keys = try ArrivingVersion(
            slot: [UInt8](wire.slot), locator: place.locator, ring: ring)
        // It came under another share. Files that it names may have gone with one that is over.
        if let held = try receiver.index.version(record: place.record, place.version),
            try await !outgrows(held, wire, keys, place)
        {
            if segment.number == 0 {
                let beside = try beside(wire, keys, place)
                want(try sidecar(place).files(beside.references), namedBy: place.record)
            }
            return pass(wire, place)
        }
        let content: [UInt8]
        do { content = try keys.open(segment) } catch {
            throw refusal(place, "its content cannot be decrypted")
        }
        if segment.number == 0, segment.final {
            try add(place, keys, try beside(wire, keys, place), content)
        } else {
            try await take(content, segment, wire, keys, place)
        }
    }

    /// Whether a version has more than the excerpt of it that is here. Only the newest is replaced,
    /// so that two shares cannot displace each other's history for ever. A chosen version also
    /// replaces the same one of a consent or an emergency, since no terms say that it was chosen.
    private mutating func outgrows(
        _ held: VersionRow, _ wire: WireSharedVersion, _ keys: ArrivingVersion, _ place: Place
    ) async throws -> Bool {
        guard held.type != "Binary", try receiver.index.current(record: held.record) == held,
            case let old = try Sidecar(bytes: await receiver.vault.openSidecar(held.locator)),
            let origin = old.origin,
            case let isChosen = try old.has(.unclassified) && kind(of: share) == .share
                && [.consent, .emergency].contains(kind(of: origin.share)),
            old.has(.excerpt) || isChosen
        else { return false }
        if wire.segments.first?.number == 0 {
            let new = try beside(wire, keys, place)
            let isFuller = !new.has(.excerpt) || new.contentBytes > old.contentBytes
            guard old.has(.excerpt) && isFuller || isChosen && new.has(.unclassified) else {
                return false
            }
        }
        if wire.segments.first?.final == true {
            outgrown[origin.share, default: []].insert(held.record)
        }
        return true
    }

    private func kind(of share: Digest) throws -> AccessRule.Kind? {
        if let basis = try receiver.state.basis(share) {
            return AccessRule.Kind(rawValue: basis.opened.kind)
        }
        return receiver.table.share(share).map { $0.isByEmergency ? .emergency : .share }
    }

    private mutating func pass(_ wire: WireSharedVersion, _ place: Place) {
        if wire.segments.first?.final == false { passed = (place.height, wire.locator) }
    }

    private mutating func want(_ records: [Identifier], namedBy record: Identifier) {
        for file in records {
            var wanted = WireWantedFile()
            wanted.record = file.bytes.field
            wanted.namedBy = record.bytes.field
            files.append(wanted)
        }
    }

    private func sidecar(_ place: Place) -> CopySidecar {
        CopySidecar(
            origin: Sidecar.Origin(
                custodian: custodian, share: share, transaction: place.transaction),
            record: place.record, version: place.version, about: patient, receiver: receiver)
    }

    /// Finds what the ledger says of a version.
    private func place(_ wire: WireSharedVersion) throws -> Place {
        let record = try Identifier(field: wire.record, of: "shared version")
        let transaction = try Digest(field: wire.transaction, of: "shared version")
        guard let found = intents[transaction],
            let write = found.writes.first(where: {
                $0.record == record && $0.previous < wire.version
                    && $0.previous + 1 == wire.version
            })
        else {
            throw NodeError(.unprocessable, "a shared version is not on the ledger")
        }
        return Place(
            record: record, version: wire.version,
            locator: try Identifier(field: wire.locator, of: "shared version"),
            transaction: transaction, height: found.height, commitment: write.commitment)
    }

    private func beside(
        _ wire: WireSharedVersion, _ keys: ArrivingVersion, _ place: Place
    ) throws -> WireSharedSidecar {
        guard let bytes = try? keys.openBeside([UInt8](wire.beside)) else {
            throw refusal(place, "its metadata cannot be decrypted")
        }
        return try Wire.decode(
            WireSharedSidecar.self, from: bytes, what: "shared version",
            limitBytes: Sidecar.bytesMax)
    }

    /// Takes a whole content that is what the ledger commits to.
    private mutating func add(
        _ place: Place, _ keys: ArrivingVersion, _ beside: WireSharedSidecar, _ content: [UInt8],
        held: HeldCopy? = nil
    ) throws {
        guard !beside.has(.excerpt) else { return try add(excerpt: content, place, keys, beside) }
        let isOpened = place.commitment.opens(content, secret: keys.secret) {
            ElementLines.visit(content, $0)
        }
        guard isOpened, beside.contentBytes == UInt64(content.count) else {
            throw refusal(place, "its content does not match its commitment")
        }
        try append(place, keys, beside, content, held: held, isSealed: false)
    }

    /// Takes some elements of a version. If the ledger commits only to its bytes, they rest on the
    /// word of the custodian, whose node has signed their key.
    private mutating func add(
        excerpt bytes: [UInt8], _ place: Place, _ keys: ArrivingVersion,
        _ beside: WireSharedSidecar
    ) throws {
        let disclosure = try Wire.decode(
            WireDisclosure.self, from: bytes, what: "excerpt", limitBytes: Self.contentBytesMax)
        guard place.commitment.scheme == .bytes || disclosure.opens(place.commitment),
            let content = Excerpt.resource(of: disclosure.lines),
            beside.contentBytes == UInt64(content.count)
        else { throw refusal(place, "its elements do not match its commitment") }
        var own = place
        own.commitment = Commitment(content: content, secret: keys.secret)
        try append(own, keys, beside, content, held: nil, isSealed: false)
    }

    private mutating func append(
        _ place: Place, _ keys: ArrivingVersion, _ beside: WireSharedSidecar, _ content: [UInt8],
        held: HeldCopy?, isSealed: Bool
    ) throws {
        let made = try sidecar(place).make(beside, content)
        let type = made.sidecar.type
        // The index would refuse it, once its bytes are in the vault.
        guard copies.allSatisfy({ $0.held.record != place.record || $0.sidecar.type == type })
        else { throw refusal(place, "its resource type has changed") }
        copies.append(
            ArrivedCopy(
                held: held ?? newCopy(place), sidecar: made.sidecar, content: content,
                secret: keys.secret,
                commitment: place.commitment, height: place.height, isSealed: isSealed))
        want(made.files, namedBy: place.record)
    }

    private func newCopy(_ place: Place) -> HeldCopy {
        HeldCopy(
            share: share, locator: .random(), record: place.record,
            version: place.version, transaction: place.transaction, namedBy: namedBy)
    }

    // MARK: In several segments

    private mutating func take(
        _ content: [UInt8], _ segment: WireSealedSegment, _ wire: WireSharedVersion,
        _ keys: ArrivingVersion, _ place: Place
    ) async throws {
        // It came before, and the next one is awaited by now.
        if let arrival = receiver.arriving[share], arrival.locator == place.locator,
            segment.number < arrival.segments
        {
            isWhole = false
            return
        }
        if segment.number == 0 {
            await receiver.abandon(share)
            // A member has one under way, however many shares it opens: each takes memory.
            await receiver.abandon(allOf: custodian)
            let beside = try beside(wire, keys, place)
            let isFile = Sidecar.Form(rawValue: Int(beside.form))?.isFile ?? false
            let held = newCopy(place)
            let upload =
                isFile
                ? try receiver.vault.beginUpload(
                    locator: held.locator, compartment: try receiver.compartment(of: share),
                    secret: keys.secret) : nil
            receiver.arriving[share] = LargeArrival(
                locator: place.locator, beside: beside, held: held, upload: upload)
        }
        // After a restart it begins anew.
        guard var arrival = receiver.arriving[share], arrival.locator == place.locator,
            arrival.segments == segment.number
        else {
            await receiver.abandon(share)
            isWhole = false
            return
        }
        arrival.sizeBytes += content.count
        arrival.segments += 1
        if let upload = arrival.upload {
            try await upload.append(content)
        } else {
            arrival.content += content
            guard arrival.content.count <= Arrivals.contentBytesMax else {
                await receiver.abandon(share)
                throw refusal(place, "it exceeds the maximum resource size")
            }
        }
        receiver.arriving[share] = arrival
        isWhole = segment.final
        if segment.final { try await finish(arrival, keys, place) }
    }

    /// As large as a resource may be that an author sends.
    private static let contentBytesMax = 64 << 20

    private mutating func finish(
        _ arrival: LargeArrival, _ keys: ArrivingVersion, _ place: Place
    ) async throws {
        receiver.arriving[share] = nil
        guard let upload = arrival.upload else {
            return try add(place, keys, arrival.beside, arrival.content, held: arrival.held)
        }
        do {
            guard arrival.beside.contentBytes == UInt64(arrival.sizeBytes) else {
                throw refusal(place, "its content has the wrong size")
            }
            try append(place, keys, arrival.beside, [], held: arrival.held, isSealed: true)
            guard let copy = copies.last else { return }
            let sealed = try await upload.seal(sidecar: copy.sidecar.bytes)
            guard sealed.commitment == place.commitment else {
                throw refusal(place, "its content does not match its commitment")
            }
            try receiver.vault.keystore.note([copy.held])
            try await upload.finish()
        } catch {
            await upload.abandon()
            throw VaultProblem.error(error)
        }
    }

    private func refusal(_ place: Place, _ why: String) -> NodeError {
        NodeError(
            .unprocessable,
            "shared record \(place.record), version \(place.version), is refused: \(why)",
            hint: "its custodian can check it with cairn verify")
    }
}

extension WireSharedSidecar {
    fileprivate func has(_ trait: CopyTrait) -> Bool {
        form == Sidecar.Form.fhirJSON.rawValue && trait.isAmong(mediaType)
    }
}

extension ShareReceiver {
    /// Destroys the excerpts that fuller copies replace. Their records' history comes again.
    func discard(outgrownBy arrivals: Arrivals, from custodian: Identifier) async throws {
        for (share, records) in arrivals.outgrown {
            try await eraser.withdraw(records, of: share, from: custodian.bytes.field)
            try vault.keystore.beginAgain(share)
            arriving.expectAgain(share)
        }
    }

    /// Gives up a version of which more was to come.
    func abandon(_ share: Digest) async { await arriving.abandon { $0.share == share } }

    /// The same for all that a member shares.
    func abandon(allOf custodian: Identifier) async {
        await arriving.abandon { held in
            table.share(held.share).flatMap { Identifier($0.custodian) } == custodian
        }
    }
}
