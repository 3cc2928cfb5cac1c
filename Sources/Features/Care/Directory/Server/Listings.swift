package import CairnKit

/// What members call their people and care teams, and where their FHIR services are: of each what
/// its node signed last (docs/design/access-control.md).
///
/// Contract:
/// - It goes from node to node, by whichever reaches the other, and lies in memory alone: the
///   ledger has no names, and a name that its member takes back is gone wherever nodes hear of it.
/// - It gives no rights, and a member speaks of its own people alone.
package final class Listings: Sendable {
    /// What one member says.
    struct Listing: Sendable {
        let signed: WireSignedListing
        /// Who signed it.
        let node: Identifier
        /// Of the ledger when it was made.
        let height: UInt64
        let names: [Identifier: CareDirectory.Name]
        let teams: [CareDirectory.Team]
        /// Of that node's FHIR service; `nil` where it does not say one.
        let address: String?
    }

    /// This member's own.
    private struct Own {
        var listing: Listing?
        /// Of this node's FHIR service; empty where nobody said it.
        var address = ""
        /// Up to where records were looked at.
        var height: UInt64?
        /// When they are looked at next, at the earliest.
        var next = ContinuousClock.now
    }

    private let records: Records
    private let identity: NodeIdentity
    /// Of the ledger when the node started.
    private let startHeight: UInt64
    private let received = Mutex<[Identifier: Listing]>([:])
    private let own = Mutex(Own())
    /// What the directory was made of last, with all that members say.
    let entries = Mutex<CareDirectory.Known?>(nil)
    let times: EntryTimes
    /// Of those who ask the directory.
    let turns = KeyedMutex()

    /// Largest message between nodes about it: one listing, and of which members there are some.
    package static let messageBytesMax = 16 << 20
    /// One listing: it goes on to others in such a message, beside what there is.
    private static let listingBytesMax = 12 << 20
    /// People of one listing, and care teams.
    private static let peopleMax = 10_000
    private static let teamsMax = 2_000
    /// People of one team.
    private static let teamMax = 64
    /// Of each name; the rest is left out.
    private static let nameBytesMax = 128
    /// A host's name has 253 bytes at most.
    private static let addressBytesMax = 300
    /// Messages in a row: one for each member that the other did not know, and some more.
    private static let roundsMax = 8_192

    init(_ records: Records, _ identity: NodeIdentity, _ times: EntryTimes) throws {
        self.records = records
        self.identity = identity
        self.times = times
        startHeight = try records.index.appliedHeight ?? 0
    }

    /// Tells others from now on where this node's FHIR service is.
    package func say(address: String) { own.withLock { $0.address = address } }

    /// The address of a FHIR service, as it may be shown: https, a host with or without a port, and
    /// nothing that leads elsewhere; `nil` for any other text.
    package static func address(_ text: String) -> String? {
        guard text.utf8.count <= addressBytesMax, let url = HTTPURL(text), url.isSecure,
            url.path == "/fhir", url.query == nil, text == text.lowercased()
        else { return nil }
        return text
    }

    /// By member, without this one. What a node said that is out of service does not count.
    func others() throws -> [Identifier: Listing] {
        try received.withLock { $0 }.filter { try isInService($0.value.node) }
    }

    private func isInService(_ node: Identifier) throws -> Bool {
        try records.state.node(node)?.retired == false
    }

    /// What another member calls somebody who works there; `nil` where it does not say it.
    package func name(of person: Identifier) throws -> String? {
        guard let member = try records.state.person(person).flatMap({ Identifier($0.member) })
        else { return nil }
        return try others()[member]?.names[person]?.text
    }

    /// Tells another node what is known here, and takes what it knows besides.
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

    /// Answers a node that tells what it knows.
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

    /// What there is, and a listing that the other lacks.
    ///
    /// - Parameter given: those that are not given again, whatever the other made of them.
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
        // Any of them: one that the other does not take keeps none back.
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

    /// Keeps a listing that is newer than what is here; whether it was. One from later than this
    /// node has the ledger comes again: no other could ever take the place of one from never.
    private func take(_ news: WireDirectoryNews) throws -> Bool {
        guard news.hasListing, let (member, listing) = try check(news.listing),
            listing.height <= records.committer.engine.head.tip.height
        else { return false }
        let last = received.withLock { $0[member] }
        // A node that is out of service keeps back nothing that its member's others say.
        let isOut = try last.map { try !isInService($0.node) } ?? false
        return received.withLock { received in
            if let known = received[member], known.height >= listing.height {
                guard isOut, known.node == last?.node else { return false }
            }
            received[member] = listing
            return true
        }
    }

    /// `nil` for what no node in service of another member signed.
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
        guard Digest(wire.network) == identity.genesis.digest,
            wire.people.count <= Listings.peopleMax, wire.teams.count <= Listings.teamsMax
        else { throw MalformedBytes("listing", .badField) }
        wire.teams = try wire.teams.filter { team in
            let record = try Identifier(team.team).flatMap { try records.state.record($0) }
            return record?.custodian == member.bytes.field
        }
        return (member, Listing(signed, wire, node: node, member: member))
    }

    /// The member whose node signed a listing; `nil` where none did that is in service, with a key
    /// that it has now.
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

    /// This member's, made anew where records came that make it another one.
    private func listing() async throws -> Listing? {
        let height = try records.index.appliedHeight ?? 0
        let (last, isDue) = own.withLock { own in
            let isDue = own.height != height && own.next <= .now
            // Whoever else asks meanwhile takes the last one.
            if isDue { own.next = .now + .seconds(60) }
            return (own.listing, isDue)
        }
        guard isDue else { return last }
        let start = ContinuousClock.now
        var made: Listing?
        defer {
            let now = ContinuousClock.now
            own.withLock { [made] own in
                // It takes a hundredth of the time at most.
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
        // A member that keeps names from patients keeps them from others, too.
        let readers = try records.state.accessPolicy(of: identity.member).readers
        if ["", "name"].contains(readers) {
            wire.people = try directory.colleagues().filter { $0.person.member == identity.member }
                .prefix(Listings.peopleMax).compactMap(Listings.wire)
        }
        wire.teams = try await directory.ownTeams().prefix(Listings.teamsMax).map(Listings.wire)
        if try records.state.takesNewFields() { wire.address = own.withLock { $0.address } }
        // Under a new key the same is said again: others turn the old one away. So is what was said
        // first after a start: with another address it may be as high as what others have.
        if let last, height <= last.height || last.height > startHeight && last.says(wire),
            try signer(of: last.signed) != nil
        {
            return last
        }
        wire.height = height
        let bytes = Wire.encode(wire)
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
        listed.people = team.people.prefix(teamMax).map(\.bytes.field)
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
