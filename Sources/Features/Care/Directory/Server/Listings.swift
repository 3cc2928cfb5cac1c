package import CairnKit

/// The latest signed listing of each member: the names of its people and care teams, and the
/// address of its FHIR service (docs/design/access-control.md).
///
/// Contract:
/// - Listings are gossiped between nodes, whichever side connects, and are kept only in memory. The
///   ledger has no names, and a name that a member withdraws disappears from every node that
///   receives the new listing.
/// - A listing grants no rights, and a member lists only its own people.
package final class Listings: HealthSource {
    /// The directory data that one member publishes.
    struct Listing: Sendable {
        let signed: WireSignedListing
        /// The node that signed the listing.
        let node: Identifier
        /// The ledger height at which the listing was made.
        let height: UInt64
        let names: [Identifier: CareDirectory.Name]
        let teams: [CareDirectory.Team]
        /// The address of that node's FHIR service; `nil` if the listing has none.
        let address: String?
    }

    /// This member's own listing, and the state for renewing it.
    private struct Own {
        var listing: Listing?
        /// The address of this node's FHIR service; empty if none was set.
        var address = ""
        /// The ledger height up to which records were checked for changes.
        var height: UInt64?
        /// The earliest time of the next check.
        var next = ContinuousClock.now
        /// Whether the last attempt made a listing that no peer would accept.
        var isTooLarge = false
    }

    private let records: Records
    private let identity: NodeIdentity
    /// The ledger height when the node started.
    private let startHeight: UInt64
    private let received = Mutex<[Identifier: Listing]>([:])
    private let own = Mutex(Own())
    /// The directory as it was last built, including the data from all members' listings.
    let entries = Mutex<CareDirectory.Known?>(nil)
    let times: EntryTimes
    /// Serializes directory queries.
    let turns = KeyedMutex()

    /// The size limit of a gossip message, which holds one listing and the list of members whose
    /// listings the sender has.
    package static let messageBytesMax = 16 << 20
    /// The size limit of one listing. It must fit into a gossip message beside the list of members.
    private static let listingBytesMax = 12 << 20
    /// Longer names are truncated to this size.
    private static let nameBytesMax = 128
    /// A host's name has 253 bytes at most.
    private static let addressBytesMax = 300
    /// The limit on round trips in one exchange: one for each listing that the peer lacks, plus a
    /// margin.
    private static let roundsMax = 8_192

    init(_ records: Records, _ identity: NodeIdentity, _ times: EntryTimes) throws {
        self.records = records
        self.identity = identity
        self.times = times
        startHeight = try records.index.appliedHeight ?? 0
    }

    package var healthWarnings: [String] { own.withLock { $0.isTooLarge } ? [Self.tooLarge] : [] }

    private static let tooLarge =
        "the list of staff and care teams exceeds \(listingBytesMax >> 20) MiB, so other members "
        + "do not get its changes; delete unused care teams"

    /// Sets the address of this node's FHIR service, which later listings publish.
    package func say(address: String) { own.withLock { $0.address = address } }

    /// Returns `text` if it is a FHIR base URL that is safe to show: lowercase, https, a host with
    /// an optional port, the path `/fhir` and no query. Returns `nil` for any other text.
    package static func address(_ text: String) -> String? {
        guard text.utf8.count <= addressBytesMax, let url = HTTPURL(text), url.isSecure,
            url.path == "/fhir", url.query == nil, text == text.lowercased()
        else { return nil }
        return text
    }

    /// The other members' listings, by member. Listings signed by a retired node are left out.
    func others() throws -> [Identifier: Listing] {
        try received.withLock { $0 }.filter { try isInService($0.value.node) }
    }

    private func isInService(_ node: Identifier) throws -> Bool {
        try records.state.node(node)?.retired == false
    }

    /// The name that another member lists for one of its staff; `nil` if it lists none.
    package func name(of person: Identifier) throws -> String? {
        guard let member = try records.state.person(person).flatMap({ Identifier($0.member) })
        else { return nil }
        return try others()[member]?.names[person]?.text
    }

    /// Sends a peer the listings that it lacks, and stores the newer ones that it returns.
    package func exchange(with peer: SharingTransport) async throws {
        var given: Set<Identifier> = []
        var news = try await news(after: nil, &given)
        for _ in 0..<Listings.roundsMax {
            let answer = try Listings.read(try await peer.list(Wire.encode(news)))
            let isNew = try take(answer)
            news = try await self.news(after: answer, &given)
            guard isNew || news.hasListing else { return }
        }
    }

    /// Answers one message of a peer's `exchange`.
    package func answer(_ message: [UInt8]) async throws -> [UInt8] {
        let theirs = try Listings.read(message)
        _ = try take(theirs)
        var given: Set<Identifier> = []
        return Wire.encode(try await news(after: theirs, &given))
    }

    private static func read(_ message: [UInt8]) throws -> WireDirectoryNews {
        try Wire.decode(
            WireDirectoryNews.self, from: message, what: "directory", limitBytes: messageBytesMax)
    }

    /// A message with the height of each known listing, and one listing that the peer lacks.
    ///
    /// - Parameter given: members whose listings were already sent. These are not sent again, even
    ///   if the peer rejected them.
    private func news(
        after theirs: WireDirectoryNews?, _ given: inout Set<Identifier>
    ) async throws -> WireDirectoryNews {
        var all = try others()
        // If this member's listing cannot be renewed, the others' are still passed on.
        let renewed = await FailureLog.attempt("renewing the directory listing", listing)
        all[identity.member] = renewed ?? own.withLock { $0.listing }
        var news = WireDirectoryNews()
        news.known = all.sorted { $0.key < $1.key }.map { member, listing in
            var head = WireListingHead()
            head.member = member.bytes.field
            head.height = listing.height
            return head
        }
        guard let theirs else { return news }
        let known = Dictionary(theirs.known.map { ($0.member, $0.height) }, uniquingKeysWith: max)
        // Pick at random, so that a listing that the peer rejects does not block the others.
        let lacking = all.filter { member, listing in
            !given.contains(member)
                && known[member.bytes.field].map { $0 < listing.height } ?? true
        }.randomElement()
        if let (member, listing) = lacking {
            given.insert(member)
            news.listing = listing.signed
        }
        return news
    }

    /// Stores a listing if it is newer than the stored one, and returns whether it did. A listing
    /// above this node's ledger height is ignored until it is sent again: one with an unreachable
    /// height could never be replaced.
    private func take(_ news: WireDirectoryNews) throws -> Bool {
        guard news.hasListing, let (member, listing) = try check(news.listing),
            listing.height <= records.committer.engine.head.tip.height
        else { return false }
        let last = received.withLock { $0[member] }
        // A retired node's listing must not block listings from its member's other nodes.
        let isOut = try last.map { try !isInService($0.node) } ?? false
        return received.withLock { received in
            if let known = received[member], known.height >= listing.height {
                guard isOut, known.node == last?.node else { return false }
            }
            received[member] = listing
            return true
        }
    }

    /// Verifies and decodes a listing; `nil` unless an active node of another member signed it.
    private func check(
        _ signed: WireSignedListing
    ) throws -> (member: Identifier, listing: Listing)? {
        guard signed.listing.count <= Listings.listingBytesMax else {
            throw MalformedBytes("listing", .oversize)
        }
        guard let node = Identifier(signed.node), let member = try signer(of: signed),
            member != identity.member
        else { return nil }
        var wire = try Wire.decode(
            WireMemberListing.self, from: [UInt8](signed.listing), what: "listing",
            limitBytes: Listings.listingBytesMax)
        guard Digest(wire.network) == identity.genesis.digest else {
            throw MalformedBytes("listing", .badField)
        }
        wire.teams = try wire.teams.filter { team in
            let record = try Identifier(team.team).flatMap { try records.state.record($0) }
            return record?.custodian == member.bytes.field
        }
        return (member, Listing(signed, wire, node: node, member: member))
    }

    /// The member whose node signed a listing; `nil` unless that node is active and signed with one
    /// of its current keys.
    private func signer(of signed: WireSignedListing) throws -> Identifier? {
        let message = Domain.memberListing.prefix + [UInt8](signed.listing)
        let signature = [UInt8](signed.signature)
        guard let node = Identifier(signed.node), let known = try records.state.node(node),
            !known.retired,
            try records.state.keys(known.stampKeys).contains(where: {
                $0.verifies(signature, over: message)
            })
        else { return nil }
        return Identifier(known.description_p.member)
    }

    /// This member's listing, rebuilt if new records have changed its content.
    private func listing() async throws -> Listing? {
        let height = try records.index.appliedHeight ?? 0
        let (last, isDue) = own.withLock { own in
            let isDue = own.height != height && own.next <= .now
            // Concurrent callers get the previous listing while this one rebuilds it.
            if isDue { own.next = .now + .seconds(60) }
            return (own.listing, isDue)
        }
        guard isDue else { return last }
        let start = ContinuousClock.now
        var made: Listing?
        defer {
            let now = ContinuousClock.now
            own.withLock { [made] own in
                // Rebuilding takes at most 1% of the time.
                own.next = now + (now - start) * 100
                guard let made else { return }
                own.listing = made
                own.height = height
            }
        }
        made = try await sign(height: height, unlike: last)
        return made
    }

    private func sign(height: UInt64, unlike last: Listing?) async throws -> Listing {
        let directory = CareDirectory(records: records, listings: self, node: identity.node)
        var wire = WireMemberListing()
        wire.network = identity.genesis.digest.bytes.field
        // A member that hides staff names from patients hides them from other members, too.
        let readers = try records.state.accessPolicy(of: identity.member).readers
        if ["", "name"].contains(readers) {
            wire.people = try directory.colleagues().filter { $0.person.member == identity.member }
                .compactMap(Listings.wire)
        }
        wire.teams = try await directory.ownTeams().map(Listings.wire)
        wire.address = own.withLock { $0.address }
        wire.height = height
        let bytes = Wire.encode(wire)
        let isTooLarge = bytes.count > Listings.listingBytesMax
        own.withLock { $0.isTooLarge = isTooLarge }
        guard !isTooLarge else { throw NodeError(.tooLarge, Listings.tooLarge) }
        // An unchanged listing is signed again after a key change, because peers reject the old
        // key. So is the first listing after a start: it may have a new address but the same height
        // as the listing that peers have.
        if let last, height <= last.height || last.height > startHeight && last.says(wire),
            try signer(of: last.signed) != nil
        {
            return last
        }
        var signed = WireSignedListing()
        signed.listing = bytes.field
        signed.node = identity.node.bytes.field
        signed.signature = try records.committer.engine.stampKey.sign(
            Domain.memberListing.prefix + bytes
        ).field
        return Listing(signed, wire, node: identity.node, member: identity.member)
    }

    private static func wire(_ colleague: CareDirectory.Colleague) -> WireListedPerson? {
        guard let name = colleague.name else { return nil }
        var person = WireListedPerson()
        person.person = colleague.person.id.bytes.field
        person.name = clipped(name.text)
        person.family = clipped(name.family ?? "")
        person.given = name.given.prefix(4).map(clipped)
        return person
    }

    private static func wire(_ team: CareDirectory.Team) -> WireListedTeam {
        var listed = WireListedTeam()
        listed.team = team.record.bytes.field
        listed.name = clipped(team.name ?? "")
        listed.status = clipped(team.status)
        listed.people = team.people.map(\.bytes.field)
        return listed
    }

    static func clipped(_ text: String) -> String {
        String(decoding: text.utf8.prefix(nameBytesMax), as: UTF8.self)
    }
}

extension Listings.Listing {
    fileprivate init(
        _ signed: WireSignedListing, _ wire: WireMemberListing, node: Identifier, member: Identifier
    ) {
        self.signed = signed
        self.node = node
        height = wire.height
        address = Listings.address(wire.address)
        names = Dictionary(
            wire.people.compactMap { person in
                Identifier(person.person).map { id in
                    let family = person.family.isEmpty ? nil : Listings.clipped(person.family)
                    let name = CareDirectory.Name(
                        text: Listings.clipped(person.name), family: family,
                        given: person.given.prefix(4).map(Listings.clipped))
                    return (id, name)
                }
            }, uniquingKeysWith: { first, _ in first })
        teams = wire.teams.compactMap { team in
            Identifier(team.team).map { record in
                CareDirectory.Team(
                    record: record, member: member,
                    name: team.name.isEmpty ? nil : Listings.clipped(team.name),
                    status: Listings.clipped(team.status),
                    people: team.people.compactMap { Identifier($0) })
            }
        }
    }

    /// Whether it has the same people, teams and address.
    fileprivate func says(_ wire: WireMemberListing) -> Bool {
        var same = wire
        same.height = height
        return signed.listing == Wire.encode(same).field
    }
}
