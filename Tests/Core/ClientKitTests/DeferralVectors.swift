import ClientKit
import Crypto
import LedgerCore

/// Writes that reached the ledger 40 days late, and invalid ones in a log that a quorum signed.
enum DeferralVectors {
    /// A nurse's write, made before the outage's 40 days pass.
    struct Outage {
        let ledger: ProofLedger
        let nurse = Fresh.identifier()
        let key = SigningKey.p256(.init())
        let write: UnverifiedTransaction
        let claimedMs: UInt64

        init() throws {
            ledger = try ProofLedger(memberCount: 1)
            try ledger.append(
                ledger.people(
                    .enrol(
                        person: nurse, member: ledger.home.id, keys: [key.publicKey()],
                        roles: ["nurse"])))
            write = try ledger.entry(by: nurse, key: key)
            claimedMs = ledger.nowMs
            ledger.passedMs += 40 * 86_400_000
        }

        func revokeKey() throws { try run(.revokeKey(person: nurse, key: key.publicKey().id)) }

        func appointOfficer() throws {
            try run(.grantRole(person: ledger.home.person, role: "privacy-officer"))
        }

        func run(_ command: PeopleCommand) throws { try ledger.append(ledger.people(command)) }

        func entry(isApproved: Bool = false) throws -> UnverifiedTransaction {
            let approval = try EStamp(
                intent: write.id, purpose: .approve, signingWith: ledger.home.personKey)
            return try write.stamped(write.stamps + (isApproved ? [approval] : []))
                .deferred(Deferral(after: .empty, claimedMs: claimedMs))
        }
    }

    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        func add(
            _ name: String, holds: Bool = false, _ make: (Outage) throws -> UnverifiedTransaction
        ) throws {
            let outage = try Outage()
            let entry = try make(outage)
            if holds { try outage.ledger.append(entry) } else { try outage.ledger.force(entry) }
            try list.add(name, holds ? nil : .subjectRefused, on: outage.ledger)
        }
        try add("deferred", holds: true) { try $0.entry() }
        try add("deferred-and-released", holds: true) {
            try $0.revokeKey()
            try $0.appointOfficer()
            return try $0.entry(isApproved: true)
        }
        try add("after-late-revocations", holds: true) { outage in
            let ledger = outage.ledger
            let nurse = outage.nurse
            let late = try [
                ledger.people(.revokeKey(person: nurse, key: outage.key.publicKey().id)),
                ledger.people(.leave(person: nurse, reason: "left"), version: 5),
            ]
            ledger.passedMs += 86_400_000
            try outage.appointOfficer()
            for revocation in late { try ledger.append(revocation) }
            return try outage.entry(isApproved: true)
        }
        try add("deferred-by-a-revoked-key") {
            try $0.revokeKey()
            return try $0.entry()
        }
        try add("deferred-and-approved-by-no-officer") {
            try $0.run(.revokeRole(person: $0.nurse, role: "nurse"))
            return try $0.entry(isApproved: true)
        }
        try add("deferred-outside-the-window") {
            try $0.write.deferred(Deferral(after: .empty, claimedMs: $0.ledger.nowMs))
        }
        try add("deferred-into-the-future") {
            try $0.ledger.entry().deferred(Deferral(after: .empty, claimedMs: $0.ledger.nowMs + 1))
        }
        try add("deferred-hand-over") { outage in
            let own = outage.ledger.home.personKey
            return try outage.ledger.entry(
                intent: { $0.contractVersion = 2 },
                stamps: {
                    $0 += try HandOverVectors.hop($1, after: $0[0], from: own, to: outage.key)
                }
            ).deferred(Deferral(after: .empty, claimedMs: outage.ledger.nowMs))
        }
        let outage = try Outage()
        try outage.ledger.append(outage.entry())
        try list.add("deferred-and-redated", .submissionStamp, on: outage.ledger) {
            let earlier = Deferral(after: .empty, claimedMs: outage.claimedMs - 1)
            $0.subject.transaction = try outage.write.deferred(earlier).bytes.field
        }
        return list.vectors
    }
}
