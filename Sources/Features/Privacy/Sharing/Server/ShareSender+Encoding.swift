import CairnKit
import FoundationEssentials

/// Encodes versions for a grantee's node.
extension ShareSender {
    /// One version with one segment of its content; the sidecar goes with the first segment.
    ///
    /// - Parameters:
    ///   - patient: the grantee's own Patient, under which it files the version.
    ///   - isMeant: whether to send the version, asked with the first segment. Somebody at the
    ///     grantee must be able to read it, and it must be about the patient: a record may once
    ///     have been misfiled.
    ///   - maySay: whether to include the name of a referenced Medication with these classes.
    ///   - abridging: what to send in place of the whole content.
    func version(
        _ found: Found, under ring: Ring, segment: Int, adding classes: Choice<Sensitivity> = .none,
        about patient: Identifier? = nil,
        where isMeant: (StoredVersion) throws -> Bool = { _ in true },
        naming maySay: (Choice<Sensitivity>) -> Bool = { _ in true },
        abridging: (StoredVersion) throws -> Excerpt? = { _ in nil }
    ) async throws -> WireSharedVersion? {
        let (row, place) = found
        var wire = WireSharedVersion()
        wire.record = row.record.bytes.field
        wire.version = row.version
        wire.transaction = place.transaction.bytes.field
        wire.locator = row.locator.bytes.field
        do {
            if segment == 0 {
                let stored = try await records.open(row, for: .delivery)
                guard try isMeant(stored) else { return nil }
                var beside = try await beside(stored, adding: classes, naming: maySay)
                if let patient { try file(&beside, of: stored, under: patient) }
                let excerpt = try abridging(stored)
                if stored.sidecar.form == .fhirJSON {
                    beside.mediaType = CopyTrait.words(
                        for: try access.unclassified(in: stored), in: excerpt)
                }
                if let excerpt {
                    return try self.version(wire, excerpt, of: stored, beside, under: ring)
                }
                wire.beside = try vault.sealBeside(Wire.encode(beside), row.locator).field
            }
            wire.slot = try vault.slot(of: row.locator, under: ring).field
            wire.segments = [try await vault.segment(segment, of: row.locator)]
        } catch {
            throw VaultProblem.error(error)
        }
        return wire
    }

    /// An excerpt travels as a disclosure, which ties its elements to the ledger's commitment.
    /// `nil` if the version cannot be taken apart.
    private func version(
        _ place: WireSharedVersion, _ excerpt: Excerpt, of stored: StoredVersion,
        _ whole: WireSharedSidecar, under ring: Ring
    ) throws -> WireSharedVersion? {
        let content = stored.content
        let locator = stored.row.locator
        guard let secret = try vault.keystore.slot(locator)?.keys.secret,
            let kept = excerpt.of(try JSONDocument(parsing: content).root)
        else { return nil }
        let disclosure = WireDisclosure(
            content, secret: secret, elements: { ElementLines.visit(content, $0) },
            showing: excerpt.shows)
        let named = Set(
            ReferenceFinder.references(in: try JSONDocument(parsing: kept).root).map(\.text))
        var beside = whole
        beside.contentBytes = UInt64(kept.count)
        beside.references.removeAll { $0.text != Medicine.mark && !named.contains($0.text) }
        var wire = place
        let fits = try wire.seal(
            Wire.encode(disclosure), beside: Wire.encode(beside), locator: locator, under: ring)
        return fits ? wire : nil
    }

    private func beside(
        _ stored: StoredVersion, adding more: Choice<Sensitivity>,
        naming maySay: (Choice<Sensitivity>) -> Bool
    ) async throws -> WireSharedSidecar {
        var wire = WireSharedSidecar()
        wire.type = stored.sidecar.type
        wire.lastUpdatedMs = UInt64(clamping: stored.sidecar.lastUpdatedMs)
        wire.form = UInt32(stored.sidecar.form.rawValue)
        wire.mediaType = stored.sidecar.mediaType
        wire.author = stored.sidecar.author.bytes.field
        wire.contentBytes = stored.sidecar.contentBytes
        wire.references = try references(of: stored)
        let data = try records.index.found(record: stored.row.record)?.data
        var classes = data?.sensitivity(of: stored.sidecar) ?? stored.sidecar.sensitivity
        classes.bits |= more.bits
        // A Medication has no patient and is not shared, so send its name along.
        if let medicine = try await records.medicine(of: stored), maySay(medicine.classes) {
            var reference = WireSharedReference()
            reference.text = Medicine.mark
            reference.target = medicine.name
            wire.references.append(reference)
            classes.bits |= medicine.classes.bits
        }
        wire.sensitivity = classes.codes
        wire.requester = (try requester(of: stored)?.bytes ?? []).field
        // The grantee could not derive the contexts from its copies alone.
        wire.contexts = try records.contexts.ids(of: stored).map(\.bytes.field)
        return wire
    }

    /// The person behind an order's `requester`: its results are for them.
    private func requester(of stored: StoredVersion) throws -> Identifier? {
        guard OrderMark.isOrder(stored.sidecar.type), stored.sidecar.form == .fhirJSON else {
            return nil
        }
        let order = try stored.parsed()
        return try order.reference("requester")?.literal.flatMap {
            try records.index.people(behind: $0).first
        }
    }

    /// Maps each distinct reference in a resource to its target's ledger id, by which other members
    /// know records.
    func references(of stored: StoredVersion) throws -> [WireSharedReference] {
        guard stored.sidecar.form == .fhirJSON else { return [] }
        let root = try JSONDocument(parsing: stored.content).root
        let edits = Dictionary(
            stored.sidecar.edits.map { ($0.offset, $0) }, uniquingKeysWith: { first, _ in first })
        var known: Set<String> = []
        var references: [WireSharedReference] = []
        for occurrence in ReferenceFinder.references(in: root) where occurrence.kind != .narrative {
            guard known.insert(occurrence.text).inserted else { continue }
            // Use the reference as it was resolved when the version was written.
            let edit = edits[occurrence.range.lowerBound - root.range.lowerBound]
            let resolved = edit.flatMap { try? JSONDocument(parsing: $0.inserted).root.string }
            let text = resolved ?? occurrence.text
            guard let target = try target(text) ?? foreignTarget(text, in: stored) else { continue }
            var reference = WireSharedReference()
            reference.text = occurrence.text
            reference.target = target
            references.append(reference)
        }
        return references
    }

    private func target(_ text: String) throws -> String? {
        // A file's newest version is shared, whichever version an attachment names.
        if let file = Attachments.file(at: text) {
            return try records.index.current(type: "Binary", fhirID: file.id).map {
                "Binary/\($0.record)"
            }
        }
        guard case .relative(let type, let id, let version) = ReferenceTarget(text),
            let row = try records.index.current(type: type, fhirID: id)
        else { return nil }
        return "\(type)/\(row.record)" + (version.map { "/_history/\($0)" } ?? "")
    }

    /// The intents that wrote some versions, each once. They hold the commitments to the contents.
    func intents(of versions: [Found]) throws -> [Data] {
        try Set(versions.map(\.place.height)).sorted().flatMap { height in
            try intents(of: versions, at: height).sorted { $0.key < $1.key }.map { $0.value }
        }
    }

    /// The intents of those versions that are in one block, by transaction.
    func intents(of versions: [Found], at height: UInt64) throws -> [Digest: Data] {
        let wanted = Set(versions.filter { $0.place.height == height }.map(\.place.transaction))
        let known = lastIntents.withLock { $0.filter { wanted.contains($0.key) } }
        guard known.count < wanted.count else { return known }
        let read = try records.reader.transactions(wanted, at: height)
            .mapValues { $0.intentBytes.field }
        lastIntents.withLock { $0 = read }
        return read
    }
}
