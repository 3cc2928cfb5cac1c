import Contracts
import FoundationEssentials
import LedgerCore
import ReleasesContract

extension RefusedCase {
    /// A file that the doctor asks the house for, by a policy that names its administrator.
    private static func asked(
        _ stage: Stage, _ change: (inout WireAskRelease) -> Void = { _ in }
    ) throws -> UnverifiedTransaction {
        try stage.accept(
            stage.act(
                .release,
                ReleaseCommands.policy(.outOf(2, [.role(.administrator), .role(.nurse)])),
                by: stage.home.administrator))
        return try stage.act(
            .release,
            ReleaseCommands.ask(
                stage.home.member, untilMs: stage.ledger.tip.timeMs + 60_000, change),
            by: stage.home.doctor)
    }

    private static func answer(
        _ stage: Stage, by people: [Person], after waitMs: UInt64 = 1
    ) throws -> RefusalReason? {
        let id = try stage.acceptedID(asked(stage))
        try stage.ledger.apply([], timeMs: stage.ledger.tip.timeMs + waitMs)
        let answers = try people.map {
            try stage.act(.release, ReleaseCommands.answer(id), by: $0)
        }
        return try stage.submit(answers)[people.count - 1]
    }

    static let releases: [RefusedCase] = [
        .init(.noReleasePolicy, "a file of a member that gives none") { stage in
            try stage.submit(
                stage.act(
                    .release,
                    ReleaseCommands.ask(
                        stage.home.member, untilMs: stage.ledger.tip.timeMs + 60_000),
                    by: stage.home.doctor))
        },
        .init(.malformed, "a file for which nobody has time") { stage in
            try stage.submit(asked(stage) { $0.untilMs = 1 })
        },
        .init(.malformed, "a file for a purpose off the list") { stage in
            try stage.submit(asked(stage) { $0.purpose = "curiosity" })
        },
        .init(.unknownSubject, "a file of nobody") { stage in
            try stage.submit(asked(stage) { $0.holder = stage.draw().bytes.field })
        },
        .init(.stampNotAllowed, "a file that two ask for") { stage in
            let ask = try asked(stage)
            return try stage.submit(
                stage.transaction(
                    ask.intent,
                    stamps: [
                        (.author, stage.home.doctor.key), (.approve, stage.home.administrator.key),
                    ]))
        },
        .init(.policyInvalid, "a release policy that is none") { stage in
            var command = WireReleaseCommand()
            command.policy.openMs = 1
            return try stage.submit(stage.act(.release, command, by: stage.home.administrator))
        },
        .init(.policyInvalid, "a release policy that nobody here can meet") { stage in
            let guest = try stage.guest()
            let policy = SignaturePolicy.and([.role(.administrator), .member(guest.member)])
            return try stage.submit(
                stage.act(
                    .release, ReleaseCommands.policy(policy), by: stage.home.administrator))
        },
        .init(.policyNotMet, "a release policy by a doctor") { stage in
            try stage.submit(
                stage.act(
                    .release, ReleaseCommands.policy(.role(.practitioner)), by: stage.home.doctor))
        },
        .init(.unknownRelease, "an answer to nothing") { stage in
            try stage.submit(
                stage.act(.release, ReleaseCommands.answer(leaf(5)), by: stage.home.doctor))
        },
        .init(.policyNotMet, "an answer by whom the policy does not name") {
            try answer($0, by: [$0.home.doctor])
        },
        .init(.alreadyStamped, "a second approval by one person") {
            try answer($0, by: [$0.home.administrator, $0.home.administrator])
        },
        .init(.releaseExpired, "an approval that comes late") {
            try answer($0, by: [$0.home.administrator], after: 60_001)
        },
        .init(.releaseClosed, "a third approval where two are asked for") {
            try answer($0, by: [$0.home.administrator, $0.home.nurse, $0.home.nurse])
        },
        .init(.notCustodian, "an answer from another member") { stage in
            let guest = try stage.guest()
            let id = try stage.acceptedID(asked(stage))
            return try stage.submit(
                stage.act(.release, ReleaseCommands.answer(id), by: guest.administrator), by: guest)
        },
        .init(.policyNotMet, "a file handed out by a person") { stage in
            let id = try stage.acceptedID(asked(stage))
            return try stage.submit(
                stage.act(.release, ReleaseCommands.give(id), by: stage.home.administrator))
        },
    ]

    private static func people(
        _ stage: Stage, _ command: WirePeopleCommand, by person: Person, version: UInt32 = 3
    ) throws -> RefusalReason? {
        try stage.submit(stage.act(.people, command, by: person, version: version))
    }

    static let recoveries: [RefusedCase] = [
        .init(.noRecovery, "a new key for whom nobody speaks") { stage in
            try people(
                stage, PeopleCommands.recover(signingKey(140), of: stage.home.nurse.id),
                by: stage.home.administrator)
        },
        .init(.keyNotYet, "a key that is good later") { stage in
            let nurse = stage.home.nurse
            let key = try signingKey(140)
            try stage.accept(
                stage.people(
                    PeopleCommands.addKey(key, to: nurse.id), by: stage.home.administrator))
            // Once for the memo of a block, and once from it.
            let writes = try (0..<2).map { _ in
                try stage.records(
                    [stage.write(stage.draw())], author: nurse, stamps: [(.author, key)])
            }
            return try stage.submit(writes)[1]
        },
        .init(.policyNotMet, "trustees named by an administrator") { stage in
            try people(
                stage,
                PeopleCommands.plan(
                    stage.home.nurse.id, [stage.home.doctor.id], threshold: 1, delayMs: 0),
                by: stage.home.administrator)
        },
        .init(.malformed, "oneself as a trustee") { stage in
            let nurse = stage.home.nurse
            return try people(
                stage, PeopleCommands.plan(nurse.id, [nurse.id], threshold: 1, delayMs: 0),
                by: nurse)
        },
        .init(.malformed, "more trustees than there are") { stage in
            let nurse = stage.home.nurse
            return try people(
                stage,
                PeopleCommands.plan(nurse.id, [stage.home.doctor.id], threshold: 2, delayMs: 0),
                by: nurse)
        },
        .init(.unknownSubject, "a trustee whom nobody knows") { stage in
            let nurse = stage.home.nurse
            return try people(
                stage, PeopleCommands.plan(nurse.id, [stage.draw()], threshold: 1, delayMs: 0),
                by: nurse)
        },
        .init(.malformed, "a leaver before version 3") { stage in
            try people(
                stage, PeopleCommands.leave(stage.home.doctor.id), by: stage.home.administrator,
                version: 2)
        },
        .init(.alreadyExists, "a leaver who has left") { stage in
            let leave = PeopleCommands.leave(stage.home.doctor.id)
            try stage.accept(
                stage.act(.people, leave, by: stage.home.administrator, version: 3))
            return try people(stage, leave, by: stage.home.administrator)
        },
        .init(.lastAdministrator, "the last administrator leaves") { stage in
            try people(
                stage, PeopleCommands.leave(stage.home.administrator.id),
                by: stage.home.administrator)
        },
    ]
}
