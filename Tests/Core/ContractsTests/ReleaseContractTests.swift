import Contracts
import LedgerCore
import ReleasesContract
import Testing

/// A file that leaves a member when its four administrators agree.
@Suite("The contract release") struct ReleaseContractTests {
    private let stage: Stage
    private let administrators: [Person]

    init() throws {
        stage = try Stage()
        administrators =
            [stage.home.administrator]
            + (try (120..<123).map { [stage] in try stage.enrol("administrator", $0) })
        try stage.accept(
            stage.act(
                .release,
                ReleaseCommands.policy(
                    .outOf(4, Array(repeating: .role(.administrator), count: 4))),
                by: administrators[0]))
    }

    private func ask(
        by person: Person, at house: House? = nil, lastsMs: UInt64 = 3_600_000
    ) throws -> Digest {
        let ask = try stage.act(
            .release,
            ReleaseCommands.ask(
                stage.home.member, untilMs: stage.ledger.tip.timeMs + lastsMs), by: person)
        return try stage.acceptedID(ask, by: house ?? stage.home)
    }

    private func answer(
        _ id: Digest, _ approved: Bool = true, by person: Person
    ) throws -> RefusalReason? {
        try stage.submit(stage.act(.release, ReleaseCommands.answer(id, approved), by: person))
    }

    private func give(_ id: Digest) throws -> RefusalReason? {
        try stage.submit(stage.act(.release, ReleaseCommands.give(id), byNodeOf: stage.home))
    }

    /// One of the four asks; the other three must agree, and it is given once.
    @Test func oneAsksAndThreeAgree() throws {
        let id = try ask(by: administrators[1])
        #expect(try stage.release(id)?.stamps.count == 1)
        #expect(try give(id) == .releaseClosed)
        for person in [administrators[0], administrators[2], administrators[3]] {
            #expect(try stage.release(id)?.standing == .pending)
            #expect(try answer(id, by: person) == nil)
        }
        #expect(try stage.release(id)?.standing == .run)
        #expect(try answer(id, false, by: administrators[0]) == .releaseClosed)
        #expect(try give(id) == nil)
        #expect(try #require(try stage.release(id)).givenMs == stage.ledger.tip.timeMs)
        #expect(try give(id) == .releaseClosed)
    }

    @Test func oneRefusalEndsIt() throws {
        let guest = try guest()
        let id = try ask(by: guest.doctor, at: guest)
        #expect(try stage.release(id)?.stamps.isEmpty == true)
        for person in administrators.prefix(3) { #expect(try answer(id, by: person) == nil) }
        #expect(try answer(id, false, by: administrators[3]) == nil)
        let entry = try #require(try stage.release(id))
        #expect(entry.standing == .refused && entry.stamps.count == 4)
        #expect(try give(id) == .releaseClosed)
    }

    /// Too late to agree, and too late to fetch.
    @Test func approvalAndDownloadWindowsExpire() throws {
        var id = try ask(by: administrators[0], lastsMs: 10_000)
        try stage.ledger.apply([], timeMs: stage.ledger.tip.timeMs + 10_001)
        #expect(try answer(id, by: administrators[1]) == .releaseExpired)

        try change(to: .role(.administrator))
        id = try ask(by: administrators[0])
        let entry = try #require(try stage.release(id))
        #expect(entry.standing == .run && entry.openUntilMs == entry.decidedMs + 60_000)
        try stage.ledger.apply([], timeMs: entry.openUntilMs + 1)
        #expect(try give(id) == .releaseExpired)
    }

    /// Those whom the policy in force names agree to the next one.
    private func change(to policy: SignaturePolicy) throws {
        let id = try stage.acceptedID(
            stage.act(
                .release, ReleaseCommands.policy(policy, openMs: 60_000), by: administrators[0]),
            by: stage.home)
        for person in administrators[1...] {
            #expect(try stage.release(ask(by: administrators[0]))?.standing == .pending)
            #expect(try answer(id, by: person) == nil)
        }
        #expect(try stage.release(id)?.standing == .run)
        #expect(try give(id) == .releaseClosed)
    }

    /// Agreement to a change ends with the policy under which it was given.
    @Test func aChangeThatIsOvertakenIsClosed() throws {
        let late = try stage.acceptedID(
            stage.act(
                .release, ReleaseCommands.policy(.role(.nurse)), by: administrators[0]),
            by: stage.home)
        for person in administrators[1...2] { #expect(try answer(late, by: person) == nil) }
        try change(
            to: .and([.role(.patient), .role(.administrator), .person(stage.home.nurse.id)]))
        #expect(try answer(late, by: administrators[3]) == .releaseClosed)
        // No patient is concerned; the nurse is asked.
        let next = try stage.acceptedID(
            stage.act(
                .release, ReleaseCommands.policy(.role(.nurse)), by: administrators[0]),
            by: stage.home)
        #expect(try stage.release(next)?.standing == .pending)
        #expect(try answer(next, by: stage.home.nurse) == nil)
        #expect(try stage.release(next)?.standing == .run)
    }

    /// Whoever asked may take it back, also from another member. An approval whose key was revoked
    /// does not count, and can be made again.
    @Test func requestCanBeWithdrawnAndRevokedKeysApprovalIsVoid() throws {
        let guest = try guest()
        var id = try ask(by: guest.doctor, at: guest)
        let end = try stage.act(.release, ReleaseCommands.answer(id, false), by: guest.doctor)
        #expect(try stage.submit([end], by: guest) == [nil])
        #expect(try stage.release(id)?.standing == .refused)

        id = try ask(by: administrators[0])
        let stolen = administrators[1]
        let owner = administrators[1].id
        #expect(try answer(id, by: stolen) == nil)
        let key = try signingKey(130)
        try stage.add(key, to: stolen)
        try stage.accept(
            stage.people(PeopleCommands.revokeKey(stolen.key, of: owner), by: administrators[0]))
        for person in administrators[2...] { #expect(try answer(id, by: person) == nil) }
        #expect(try stage.release(id)?.standing == .pending)
        let again = try stage.transaction(
            stage.intent(owner, "release", Wire.encode(ReleaseCommands.answer(id))),
            stamps: [(.author, key)])
        #expect(try stage.submit(again) == nil)
        #expect(try stage.release(id)?.standing == .run)

        // Also when all had agreed, until the file is handed out.
        let other = administrators[2]
        let next = try signingKey(131)
        try stage.add(next, to: other)
        let late = try stage.transaction(
            stage.intent(other.id, "release", Wire.encode(ReleaseCommands.answer(id))),
            stamps: [(.author, next)])
        #expect(try stage.submit(late) == .releaseClosed)
        try stage.accept(
            stage.people(PeopleCommands.revokeKey(other.key, of: other.id), by: administrators[0]))
        let anew = try stage.transaction(
            stage.intent(other.id, "release", Wire.encode(ReleaseCommands.answer(id))),
            stamps: [(.author, next)])
        let decidedMs = try stage.release(id)?.decidedMs
        #expect(try stage.submit(anew) == nil)
        #expect(try stage.release(id)?.decidedMs == decidedMs)
    }

    private func guest() throws -> House { try stage.guest() }
}
