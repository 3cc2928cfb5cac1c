import CairnKit
import ChannelsContract
import FoundationEssentials
import SupplyChainContract

/// Finds the content behind tokens: in this member's records, else at the member that wrote it.
///
/// Any author can change those records through /fhir, and another member can answer anything, so a
/// product or a lot counts only if it hashes to what the ledger has. Copies are kept, so that stock
/// pages and sensor events work while a manufacturer's node is down.
package final class Catalogue: Sendable {
    private let records: Records
    private let member: Identifier
    private unowned let services: FeatureServices
    private let ledgers: Ledgers
    private let copies: FeatureStore<[UInt8]>
    private let known = Mutex<[Identifier: any CatalogueEntry]>([:])

    static let declaration = StoreDeclaration("pack-catalogue", .fetched)
    /// Entries in memory: a large wholesaler's lots, in a few megabytes.
    private static let knownMax = 20_000
    /// Entries in one question.
    private static let askedMax = 1_000

    init(_ context: NodeContext) throws {
        records = context.records
        member = context.identity.member
        services = context.services
        ledgers = context.ledgers
        copies = try FeatureStore(bytes: Catalogue.declaration, context)
    }

    /// A registered product; `nil` also if its owner is needed and cannot be reached.
    package func product(gtin: String) async throws -> Product? {
        let token = PackToken.product(gtin)
        if let known = try await product(token, asks: false) { return known }
        return await fetching { try await product(token) }
    }

    /// - Parameter asks: whether to ask the owner if there is no copy.
    func product(_ token: Identifier, asks: Bool = true) async throws -> Product? {
        guard let entry = try records.state.overlay.product(token),
            let id = Identifier(entry.facts), let owner = Identifier(entry.member)
        else { return nil }
        let found: [Product] = try await entries([id], "packs.products", of: owner, asks: asks)
        return found.first { PackToken.product($0.gtin) == token }
    }

    /// Those of the lots that are known here or whose owners answer.
    func lots(_ tokens: [Identifier]) async throws -> [Identifier: Lot] {
        let state = records.state.overlay
        var byOwner = [Identifier: [Identifier]]()
        var recalled = Set<Identifier>()
        for token in tokens {
            guard let lot = try state.lot(token.bytes),
                let product = try Identifier(lot.product).flatMap(state.product),
                let owner = Identifier(product.member)
            else { continue }
            byOwner[owner, default: []].append(token)
            if lot.recalledMs != 0 { recalled.insert(token) }
        }
        var found: [Identifier: Lot] = [:]
        for (owner, tokens) in byOwner {
            for lot: Lot in try await entries(tokens, "packs.lots", of: owner, asks: false) {
                found[lot.id] = lot
            }
            let missing = tokens.filter {
                found[$0] == nil || recalled.contains($0) && found[$0]?.recallReason == nil
            }
            guard owner != member else { continue }
            for lot: Lot in await fetching({ try await ask(owner, "packs.lots", missing) }) ?? [] {
                found[lot.id] = lot
            }
        }
        return found
    }

    /// Runs a request to an owner, whose failure must not stop this node. Logs the failure, unless
    /// the owner is only unreachable, or has left the network.
    func fetching<Value>(_ request: () async throws -> Value?) async -> Value? {
        do { return try await request() } catch {
            if ![.unavailable, .memberLeft].contains((error as? NodeError)?.code) {
                FailureLog.note("fetching a product or lot from its owner", error)
            }
            return nil
        }
    }

    /// Copies lots and their products while their owners can be reached. A failure does not undo
    /// the receipt of the packs: the next reader fetches again.
    func prefetch(lots tokens: Set<Identifier>) async {
        await FailureLog.attempt("copying the lots of received packs") {
            for gtin in Set(try await lots(Array(tokens)).values.map(\.gtin)) {
                _ = try await product(gtin: gtin)
            }
        }
    }

    /// A shipment's manifest, from its sender if there is none here.
    func manifest(_ shipment: Identifier, from sender: Identifier?) async throws -> Manifest? {
        if let own: Manifest = try await read(shipment) { return own }
        guard let sender, sender != member else { return nil }
        if let manifest = known.withLock({ $0[shipment] }) as? Manifest { return manifest }
        try records.state.requireTakingPart(sender, hint: "receive the packs by their codes")
        let found: [Manifest] = try await services[MemberCalls.self]
            .ask(sender, "packs.manifests", ["\(shipment)"], hidesLength: true)
        guard let manifest = found.first(where: { $0.id == shipment }) else { return nil }
        remember(manifest)
        return manifest
    }

    private func entries<Entry: CatalogueEntry>(
        _ ids: [Identifier], _ name: String, of owner: Identifier, asks: Bool
    ) async throws -> [Entry] {
        var found = [Entry]()
        var missing = [Identifier]()
        for id in ids {
            if let entry = known.withLock({ $0[id] }) as? Entry {
                found.append(entry)
            } else if let entry: Entry = owner == member ? try await read(id) : copy(id) {
                // Do not cache this member's own lots: a recall at another of its nodes changes
                // them.
                if owner != member || entry is Product { remember(entry) }
                found.append(entry)
            } else {
                missing.append(id)
            }
        }
        return asks && owner != member ? try await found + ask(owner, name, missing) : found
    }

    private func ask<Entry: CatalogueEntry>(
        _ owner: Identifier, _ name: String, _ ids: [Identifier]
    ) async throws -> [Entry] {
        var found: [Entry] = []
        for start in stride(from: 0, to: ids.count, by: Catalogue.askedMax) {
            let asked = Set(ids[start...].prefix(Catalogue.askedMax))
            let answer: [Entry] = try await services[MemberCalls.self]
                .ask(owner, name, asked.map(\.description), hidesLength: true)
            for entry in answer.prefix(asked.count) where asked.contains(entry.id) {
                // Without the file, the owner is asked again after a restart.
                FailureLog.attempt("storing a copy of a product or lot") {
                    try copies.write([UInt8](try JSONEncoder().encode(entry)), as: entry.id)
                }
                remember(entry)
                found.append(entry)
            }
        }
        return found
    }

    /// A damaged copy is fetched again, and reported at `/readyz` until then.
    private func copy<Entry: CatalogueEntry>(_ id: Identifier) -> Entry? {
        FailureLog.attempt("reading a copy of a product or lot") {
            try copies.read(id).map { try JSONDecoder().decode(Entry.self, from: Data($0)) }
        }
    }

    private func remember(_ entry: some CatalogueEntry) {
        let id = entry.id
        known.withLock { known in
            if known.count >= Catalogue.knownMax { known = [:] }
            known[id] = entry
        }
    }

    // MARK: This member's records

    /// The newest version, or the first if somebody has corrupted or deleted the newest.
    private func read<Entry: CatalogueEntry>(_ id: Identifier) async throws -> Entry? {
        guard let newest = try records.index.current(type: Entry.resourceType, fhirID: "gs1-\(id)")
        else { return nil }
        let first = try records.index.version(record: newest.record, 1)
        for case let row? in [newest, first] where !row.deleted {
            let resource = try JSONDocument(
                parsing: try await records.open(row, for: .bookkeeping).content
            ).root
            if let entry = Entry(resource: resource, id: id), entry.id == id { return entry }
        }
        return nil
    }

    /// Writes an entry unless it is there.
    func write<Entry: CatalogueEntry>(_ entry: Entry, by caller: Caller) async throws {
        if let stored: Entry = try await read(entry.id) {
            if stored == entry { return }
            // Commissioning a lot again does not take back why it was recalled.
            if let lot = entry as? Lot, lot.recallReason == nil { return }
        }
        let id = "gs1-\(entry.id)"
        let resource = JSONObject.resource(Entry.resourceType, id: id, entry.elements)
        _ = try await records.update(
            type: Entry.resourceType, id: id, body: resource.bytes,
            WriteRequest(caller: caller, reader: nil))
    }

    /// Any member gets products. Lots go to their holders and the members of their channels, and
    /// manifests to their recipients.
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        func entries<Entry: CatalogueEntry>(
            _ type: Entry.Type, if mayRead: (Identifier) throws -> Bool
        ) async throws -> [Entry] {
            var found: [Entry] = []
            for text in try call.question(as: [String].self).prefix(Catalogue.askedMax) {
                guard let id = Identifier(hex: text), try mayRead(id),
                    let entry: Entry = try await read(id)
                else { continue }
                found.append(entry)
            }
            return found
        }
        let state = records.state
        switch call.name {
        case "packs.products": return try await entries(Product.self) { _ in true }
        case "packs.lots":
            return try await entries(Lot.self) { lot in
                try state.overlay.holding(lot, of: call.member) != nil
                    || (state.overlay.lot(lot.bytes)?.channels ?? []).contains {
                        try state.overlay.channel($0)?.memberIDs.contains(call.member) == true
                    }
            }
        case "packs.manifests":
            return try await entries(Manifest.self) { id in
                try ([ledgers.main] + ledgers.channels).contains {
                    try $0.overlay.shipment(id)?.recipient == call.member.bytes.field
                }
            }
        default: return nil
        }
    }
}
