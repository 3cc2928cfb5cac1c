import Contracts
import FoundationEssentials
import LedgerCore

extension RefusedCase {
    static let access: [RefusedCase] = bases + emergencies + roots + releases + recoveries

    /// What becomes of a relationship that the doctor opens with a guest.
    private static func open(
        _ stage: Stage, _ change: (inout WireOpenBasis) -> Void
    ) throws -> RefusalReason? {
        let guest = try stage.guest()
        return try stage.submit(
            stage.act(
                .basis,
                BasisCommands.open("relationship", as: "staff", to: guest.member, change),
                by: stage.home.doctor))
    }

    private static let bases: [RefusedCase] = [
        .init(.malformed, "a basis of no kind") { try open($0) { $0.kind = "share" } },
        .init(.malformed, "a consent by staff") { try open($0) { $0.kind = "consent" } },
        .init(.malformed, "a basis in no capacity") { try open($0) { $0.capacity = "friend" } },
        .init(.malformed, "a basis that shares nothing") { try open($0) { $0.handles = [] } },
        .init(.malformed, "a basis about own staff that shares") { stage in
            try open(stage) { $0.grantee = stage.home.member.bytes.field }
        },
        .init(.malformed, "a basis with purposes out of order") {
            try open($0) { $0.purposes = ["treat", "etreat"] }
        },
        .init(.malformed, "a basis for an operation off the list") {
            try open($0) { $0.operations = ["print"] }
        },
        .init(.malformed, "a basis that ends before it begins") {
            try open($0) {
                $0.fromMs = .max - 1
                $0.untilMs = .max - 1
            }
        },
        .init(.malformed, "a basis without terms") { try open($0) { $0.terms = .init() } },
        .init(.malformed, "a statute for a relationship") {
            try open($0) { $0.statute = "ifsg-7" }
        },
        .init(.malformed, "a duty without a statute") {
            try open($0) {
                $0.kind = "duty"
                $0.capacity = "officer"
            }
        },
        .init(.unknownSubject, "a basis towards nobody") { stage in
            try open(stage) { $0.grantee = stage.draw().bytes.field }
        },
        .init(.unknownBasis, "an end of no basis") { stage in
            try stage.submit(
                stage.act(.basis, BasisCommands.end(leaf(5)), by: stage.home.doctor))
        },
        .init(.basisOver, "an end of a basis that has ended by itself") { stage in
            let untilMs = stage.ledger.tip.timeMs + 5_000
            let id = try stage.acceptedID(
                stage.act(
                    .basis,
                    BasisCommands.open(
                        "order", as: "staff", to: stage.home.member, isShared: false
                    ) { $0.untilMs = untilMs }, by: stage.home.doctor))
            try stage.ledger.apply([], timeMs: untilMs)
            return try stage.submit(
                stage.act(.basis, BasisCommands.end(id), by: stage.home.doctor))
        },
        .init(.basisHolds, "an end of the share of a basis") { stage in
            let guest = try stage.guest()
            let id = try stage.acceptedID(
                stage.act(
                    .basis, BasisCommands.open("order", as: "staff", to: guest.member),
                    by: stage.home.doctor))
            return try stage.submit(stage.sharing(ShareCommands.end(id), by: stage.home.doctor))
        },
        .init(.malformed, "a policy about no class of data") { stage in
            try stage.submit(
                stage.act(
                    .basis, BasisCommands.policy { $0.restricted = 512 }, by: stage.home.doctor))
        },
        .init(.malformed, "a policy that names a law twice") { stage in
            var delay = WireDutyDelay()
            delay.statute = "ifsg-7"
            return try stage.submit(
                stage.act(
                    .basis, BasisCommands.policy { $0.dutyDelays = [delay, delay] },
                    by: stage.home.doctor))
        },
        .init(.policyNotMet, "a policy by a doctor") { stage in
            try stage.submit(
                stage.act(
                    .basis, BasisCommands.policy { $0.readers = "role" }, by: stage.home.doctor))
        },
    ]

    /// What becomes of a review of the doctor's emergency.
    private static func review(
        _ stage: Stage, _ finding: String = "justified", by person: Person, times: Int = 1
    ) throws -> RefusalReason? {
        let id = try stage.acceptedID(
            stage.act(.emergency, EmergencyCommands.glass(atMs: 1), by: stage.home.doctor))
        let reviews = try (0..<times).map { _ in
            try stage.act(.emergency, EmergencyCommands.review(id, finding), by: person)
        }
        return try stage.submit(reviews)[times - 1]
    }

    private static let emergencies: [RefusedCase] = [
        .init(.malformed, "an emergency whose reason is a text") { stage in
            let event = EmergencyCommands.glass(atMs: 1) { $0.reason = "She fell." }
            return try stage.submit(stage.act(.emergency, event, by: stage.home.doctor))
        },
        .init(.malformed, "an emergency that no journal has") { stage in
            let event = EmergencyCommands.glass(atMs: 1) { $0.number = 0 }
            return try stage.submit(stage.act(.emergency, event, by: stage.home.doctor))
        },
        .init(.outsideWindow, "an emergency that is yet to come") { stage in
            let event = EmergencyCommands.glass(atMs: 1)
            return try stage.submit(
                stage.onBehalf(of: stage.home.doctor, .emergency, event) {
                    $0.notBeforeMs += 1001
                })
        },
        .init(.unknownAuthor, "an emergency of a node's own") { stage in
            let event = EmergencyCommands.glass(atMs: 1)
            return try stage.submit(stage.act(.emergency, event, byNodeOf: stage.home))
        },
        .init(.malformed, "a finding off the list") {
            try review($0, "unclear", by: $0.home.administrator)
        },
        .init(.unknownEmergency, "a review of nothing") { stage in
            try stage.submit(
                stage.act(
                    .emergency, EmergencyCommands.review(leaf(5)), by: stage.home.administrator))
        },
        .init(.outsideWindow, "a review that comes late") { stage in
            let review = try stage.act(
                .emergency, EmergencyCommands.review(leaf(5)), by: stage.home.administrator)
            try stage.ledger.apply([], timeMs: review.intent.notAfterMs + 1)
            return try stage.submit(review)
        },
        .init(.stampNotAllowed, "a review that a node stamps") { stage in
            let id = try stage.acceptedID(
                stage.act(.emergency, EmergencyCommands.glass(atMs: 1), by: stage.home.doctor))
            return try stage.submit(
                stage.onBehalf(
                    of: stage.home.administrator, .emergency, EmergencyCommands.review(id)))
        },
        .init(.stampNotAllowed, "a review of one's own emergency under a nurse's name") { stage in
            let administrator = stage.home.administrator
            let nurse = stage.home.nurse
            let id = try stage.acceptedID(
                stage.act(.emergency, EmergencyCommands.glass(atMs: 1), by: administrator))
            return try stage.submit(
                stage.act(.emergency, EmergencyCommands.review(id), by: nurse, administrator))
        },
        .init(.policyNotMet, "a review by a nurse") { try review($0, by: $0.home.nurse) },
        .init(.emergencyReviewed, "a second review") {
            try review($0, by: $0.home.administrator, times: 2)
        },
        .init(.sameOfficer, "a review of one's own emergency") { stage in
            try stage.accept(
                stage.people(
                    PeopleCommands.grant("privacy-officer", to: stage.home.doctor.id),
                    by: stage.home.administrator))
            return try review(stage, by: stage.home.doctor)
        },
    ]

    private static let roots: [RefusedCase] = [
        .init(.receiptsBehind, "fewer receipts than before") { stage in
            try stage.submit(
                [7, 6].map {
                    try stage.act(.access, AccessCommands.commit($0), byNodeOf: stage.home)
                })[1]
        },
        .init(.receiptsBehind, "other receipts than before") { stage in
            try stage.submit(
                [leaf(84), leaf(85)].map {
                    try stage.act(.access, AccessCommands.commit(7, $0), byNodeOf: stage.home)
                })[1]
        },
        .init(.policyNotMet, "a root by a person") { stage in
            try stage.submit(
                stage.act(.access, AccessCommands.commit(7), by: stage.home.administrator))
        },
    ]
}
