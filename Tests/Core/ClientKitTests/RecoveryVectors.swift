import ClientKit
import Contracts
import Crypto
import LedgerCore

/// Version 3 of people: keys that trustees give and that are good later, and people who have left.
enum RecoveryVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        try recovered(&list)
        try guarded(&list)
        try planned(&list)
        try left(&list)
        return list.vectors
    }

    private static let delayMs: UInt64 = 3_600_000
    /// After that the first plan of somebody counts.
    private static let waitMs: UInt64 = 3 * 86_400_000 + 300_000

    /// Three members, a nurse of the first one, and whom the nurse trusts: their administrators.
    private struct Cast {
        let ledger: ProofLedger
        let nurse = Fresh.identifier()
        let old = SigningKey.ed25519(.init())
        let new = SigningKey.ed25519(.init())

        init() throws {
            ledger = try ProofLedger(memberCount: 3)
            try ledger.append(
                try ledger.people(
                    .enrol(
                        person: nurse, member: ledger.home.id, keys: [try old.publicKey()],
                        roles: ["nurse"])))
            try ledger.append(try plan(by: nurse, old))
            ledger.passedMs = waitMs
        }

        func act(
            _ command: WirePeopleCommand, by person: Identifier, _ key: SigningKey,
            approvers: [SigningKey] = [], version: UInt32 = 3
        ) throws -> UnverifiedTransaction {
            try ledger.transaction(
                by: person, key: key, contract: "people", command: Wire.encode(command),
                version: version, approvers: approvers)
        }

        func plan(by person: Identifier, _ key: SigningKey) throws -> UnverifiedTransaction {
            var command = WirePeopleCommand()
            command.plan.person = nurse.bytes.field
            command.plan.trustees = ledger.members.map(\.person).sorted().map { $0.bytes.field }
            command.plan.threshold = 2
            command.plan.delayMs = delayMs
            return try act(command, by: person, key)
        }

        func recovery() throws -> WirePeopleCommand {
            var command = WirePeopleCommand()
            command.recover.person = nurse.bytes.field
            command.recover.key = try new.publicKey().wire
            return command
        }

        func leaving() -> WirePeopleCommand {
            var command = WirePeopleCommand()
            command.leave.person = nurse.bytes.field
            command.leave.reason = "retired"
            return command
        }

        func revocation() throws -> WirePeopleCommand {
            var command = WirePeopleCommand()
            command.revokeKey.person = nurse.bytes.field
            command.revokeKey.key = try old.publicKey().id.bytes.field
            return command
        }

        /// A member's administrator gives somebody the new key, who writes with it.
        func recover(_ person: Identifier, by member: ProofLedger.Member) throws {
            var command = try recovery()
            command.recover.person = person.bytes.field
            let recover = try act(command, by: member.person, member.personKey)
            ledger.force(try ledger.submission(member, [recover]))
            try write(by: person, atMs: recover.intent.notAfterMs)
        }

        /// What the nurse, or somebody else, writes with the new key, in a block of that time.
        func write(by person: Identifier? = nil, atMs timeMs: UInt64) throws {
            let entry = try ledger.entry(
                by: person ?? nurse, key: new,
                intent: {
                    $0.notBeforeMs = timeMs
                    $0.notAfterMs = timeMs + 60_000
                })
            try ledger.force(entry) { $0.timeMs = timeMs }
        }
    }

    private static func recovered(_ list: inout ProofVectorList) throws {
        for (name, earlyMs, reason) in [
            ("key-recovered", UInt64(0), ProofRefusal.Reason?.none),
            ("key-recovered-too-early", 1, .subjectRefused),
        ] {
            // Two trustees stamp the command itself.
            var cast = try Cast()
            var home = cast.ledger.home
            let recover = try cast.act(
                try cast.recovery(), by: home.person, home.personKey,
                approvers: [cast.ledger.members[1].personKey])
            try cast.ledger.append(recover)
            try cast.write(atMs: recover.intent.notAfterMs + delayMs - earlyMs)
            try list.add(name, reason, on: cast.ledger)

            // They stamp apart: the last one's window counts.
            cast = try Cast()
            home = cast.ledger.home
            var intent = try cast.act(
                try cast.recovery(), by: home.person, home.personKey
            ).intent
            intent.notAfterMs += delayMs
            var approvals = WireApprovalsCommand()
            approvals.propose.intent = intent.bytes.field
            var lastMs: UInt64 = 0
            for member in cast.ledger.members.prefix(2) {
                let stamped = try cast.ledger.transaction(
                    by: member.person, key: member.personKey, contract: "approvals",
                    command: Wire.encode(approvals))
                try cast.ledger.append(stamped, of: member)
                lastMs = stamped.intent.notAfterMs
                approvals.approve.intent = Intent.id(of: intent.bytes).bytes.field
            }
            try cast.write(atMs: lastMs + delayMs - earlyMs)
            try list.add("\(name)-by-a-proposal", reason, on: cast.ledger)
        }
    }

    /// Keys that an administrator adds, and members whom people trust.
    private static func guarded(_ list: inout ProofVectorList) throws {
        for (name, isAgreed, reason) in [
            ("key-added-with-its-person", true, ProofRefusal.Reason?.none),
            ("key-added-by-others-alone", false, .subjectRefused),
        ] {
            let cast = try Cast()
            let home = cast.ledger.home
            var command = WirePeopleCommand()
            command.addKey.person = cast.nurse.bytes.field
            command.addKey.key = try cast.new.publicKey().wire
            try cast.ledger.append(
                try cast.act(
                    command, by: home.person, home.personKey, approvers: isAgreed ? [cast.old] : [])
            )
            try cast.ledger.force(
                try cast.ledger.entry(by: cast.nurse, key: cast.new))
            try list.add(name, reason, on: cast.ledger)
        }
    }

    /// Whom somebody names counts later: the nurse has named others before, the administrator
    /// nobody.
    private static func planned(_ list: inout ProofVectorList) throws {
        for (name, isNurse, passesMs, reason) in [
            ("key-recovered-by-a-member", false, waitMs, ProofRefusal.Reason?.none),
            ("key-recovered-by-the-first-too-early", false, 0, .membershipInvalid),
            ("key-recovered-by-whom-somebody-has-just-named", true, 0, .membershipInvalid),
        ] {
            let cast = try Cast()
            let home = cast.ledger.home
            let other = cast.ledger.members[1]
            let person = isNurse ? cast.nurse : home.person
            var command = WirePeopleCommand()
            command.plan.person = person.bytes.field
            command.plan.members = [other.id.bytes.field]
            command.plan.threshold = 1
            try cast.ledger.append(
                try cast.act(command, by: person, isNurse ? cast.old : home.personKey))
            cast.ledger.passedMs += passesMs
            try cast.recover(person, by: other)
            try list.add(name, reason, on: cast.ledger)
        }
        // Nor does a thief's plan count whose key is revoked in time.
        for (name, isStolen, passesMs, reason) in [
            ("recovery-planned-with-a-good-key", false, 0, nil),
            ("recovery-planned-with-a-key-revoked-later", true, waitMs, nil),
            ("recovery-planned-with-a-revoked-key", true, 0, .membershipInvalid),
        ] as [(String, Bool, UInt64, ProofRefusal.Reason?)] {
            let cast = try Cast()
            let home = cast.ledger.home
            let other = cast.ledger.members[1]
            let stolen = SigningKey.ed25519(.init())
            func act(
                _ key: SigningKey, _ change: (inout WirePeopleCommand) throws -> Void
            ) throws {
                var command = WirePeopleCommand()
                try change(&command)
                try cast.ledger.append(try cast.act(command, by: home.person, key))
            }
            try act(home.personKey) {
                $0.addKey.person = home.person.bytes.field
                $0.addKey.key = try stolen.publicKey().wire
            }
            try act(isStolen ? stolen : home.personKey) {
                $0.plan.person = home.person.bytes.field
                $0.plan.members = [other.id.bytes.field]
                $0.plan.threshold = 1
            }
            cast.ledger.passedMs += passesMs
            try act(home.personKey) {
                $0.revokeKey.person = home.person.bytes.field
                $0.revokeKey.key = try stolen.publicKey().id.bytes.field
            }
            cast.ledger.passedMs += waitMs
            try cast.recover(home.person, by: other)
            try list.add(name, reason, on: cast.ledger)
        }
    }

    private static func left(_ list: inout ProofVectorList) throws {
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?,
            _ make: (Cast) throws -> UnverifiedTransaction
        ) throws {
            let cast = try Cast()
            try cast.ledger.force(try make(cast))
            try cast.ledger.force(try cast.ledger.entry())
            try list.add(name, reason, on: cast.ledger)
        }
        func byAdministrator(
            _ command: WirePeopleCommand, _ cast: Cast, version: UInt32 = 3
        ) throws -> UnverifiedTransaction {
            let home = cast.ledger.home
            return try cast.act(command, by: home.person, home.personKey, version: version)
        }
        try add("somebody-left", nil) { try byAdministrator($0.leaving(), $0) }
        try add("leaving-in-version-2", .membershipInvalid) {
            try byAdministrator($0.leaving(), $0, version: 2)
        }
        try add("own-key-revoked", nil) { try $0.act($0.revocation(), by: $0.nurse, $0.old) }
        try add("own-key-revoked-in-version-2", .membershipInvalid) {
            try $0.act($0.revocation(), by: $0.nurse, $0.old, version: 2)
        }
        try add("trustees-named-by-an-administrator", .membershipInvalid) {
            try $0.plan(by: $0.ledger.home.person, $0.ledger.home.personKey)
        }
        try add("recovered-by-one-trustee", .membershipInvalid) {
            try byAdministrator($0.recovery(), $0)
        }

        let cast = try Cast()
        try cast.ledger.append(try byAdministrator(cast.leaving(), cast))
        try cast.ledger.force(
            try cast.ledger.entry(by: cast.nurse, key: cast.ledger.home.nodeKey, purpose: .onBehalf)
        )
        try list.add("written-for-somebody-who-left", .subjectRefused, on: cast.ledger)
    }
}
