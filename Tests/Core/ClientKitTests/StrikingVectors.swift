import ClientKit
import LedgerCore

/// Version 3 of members: one is struck by the majority, or leaves. From version 4 on roles come and
/// go (docs/design/ledger.md).
enum StrikingVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        let all = try Cast()
        try all.ledger.append(all.strike(all.guest, by: all.home, with: all.others))
        try all.ledger.append(try all.ledger.entry())
        // Before, these were two of four.
        try list.add("two-of-three-after-a-strike", nil, on: all.ledger, cosigners: 2)
        all.ledger.force(try all.ledger.submission(all.guest, [try all.write(by: all.guest)]))
        try list.add("written-by-a-struck-member", .subjectRefused, on: all.ledger)

        func add(
            _ name: String, _ reason: ProofRefusal.Reason?,
            _ last: (Cast) throws -> (UnverifiedTransaction, ProofLedger.Member)
        ) throws {
            let cast = try Cast()
            let (transaction, member) = try last(cast)
            try cast.ledger.force(transaction, of: member)
            try cast.ledger.force(try cast.ledger.entry())
            try list.add(name, reason, on: cast.ledger)
        }
        try add("member-leaves", nil) { (try $0.strike($0.guest, by: $0.guest), $0.guest) }
        try add("struck-by-two-of-four", .membershipInvalid) {
            (try $0.strike($0.guest, by: $0.home, with: [$0.others[0]]), $0.home)
        }
        try add("struck-in-version-2", .membershipInvalid) {
            (try $0.strike($0.guest, by: $0.home, with: $0.others, version: 2), $0.home)
        }
        try add("founder-struck", .membershipInvalid) {
            (try $0.strike($0.others[0], by: $0.home, with: $0.others + [$0.guest]), $0.home)
        }
        try add("struck-member-votes", .membershipInvalid) {
            try $0.ledger.append($0.strike($0.guest, by: $0.guest), of: $0.guest)
            // One of three, and one that has no vote.
            var command = WireMembersCommand()
            command.admit = try ProofLedger.Member().admission()
            return (try $0.act(Wire.encode(command), by: $0.home, with: [$0.guest]), $0.home)
        }
        try add("granted-a-role-that-is-new", nil) {
            try $0.ledger.append($0.role("doula", like: .nurse, with: $0.others))
            return (try $0.grant("doula"), $0.home)
        }
        try add("granted-a-retired-role", .membershipInvalid) {
            try $0.ledger.append($0.role("midwife", like: nil, with: $0.others))
            return (try $0.grant("midwife"), $0.home)
        }
        try add("role-by-two-of-four", .membershipInvalid) {
            (try $0.role("doula", like: .nurse, with: [$0.others[0]]), $0.home)
        }
        try add("role-in-version-3", .membershipInvalid) {
            (try $0.role("doula", like: .nurse, with: $0.others, version: 3), $0.home)
        }
        try add("role-like-an-administrator", .membershipInvalid) {
            (try $0.role("doula", like: .administrator, with: $0.others), $0.home)
        }
        return list.vectors
    }

    /// Three founders, and a member that they admitted.
    private struct Cast {
        let ledger: ProofLedger
        let guest = ProofLedger.Member()
        var home: ProofLedger.Member { ledger.home }
        var others: [ProofLedger.Member] { Array(ledger.members.dropFirst()) }

        init() throws {
            ledger = try ProofLedger(memberCount: 3)
            var command = WireMembersCommand()
            command.admit = try guest.admission()
            try ledger.append(try ledger.members(command))
        }

        func act(
            _ command: [UInt8], by member: ProofLedger.Member, with others: [ProofLedger.Member],
            version: UInt32 = 3
        ) throws -> UnverifiedTransaction {
            try ledger.transaction(
                by: member.person, key: member.personKey, contract: "members", command: command,
                version: version, approvers: others.map(\.personKey))
        }

        func strike(
            _ struck: ProofLedger.Member, by member: ProofLedger.Member,
            with others: [ProofLedger.Member] = [], version: UInt32 = 3
        ) throws -> UnverifiedTransaction {
            try act(Act.strike(struck.id), by: member, with: others, version: version)
        }

        func role(
            _ name: String, like: Role?, with others: [ProofLedger.Member], version: UInt32 = 4
        ) throws -> UnverifiedTransaction {
            try act(Act.role(name, like: like), by: home, with: others, version: version)
        }

        func grant(_ role: String) throws -> UnverifiedTransaction {
            try ledger.transaction(
                by: home.person, key: home.personKey, contract: "people",
                command: PeopleCommand.grantRole(person: home.person, role: role).bytes)
        }

        func write(by member: ProofLedger.Member) throws -> UnverifiedTransaction {
            try ledger.transaction(
                by: member.person, key: member.personKey, contract: "records",
                command: ProofLedger.write(), writes: 1)
        }
    }
}
