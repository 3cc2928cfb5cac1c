import Contracts
import FoundationEssentials
import LedgerCore

extension RefusedCase {
    static let shares: [RefusedCase] = openings + ends + purges

    /// What becomes of a share that the doctor opens with a guest.
    private static func open(
        _ stage: Stage, _ change: (inout WireOpenShare) -> Void
    ) throws -> RefusalReason? {
        let guest = try stage.guest()
        return try stage.submit(
            stage.sharing(ShareCommands.share(with: guest.member, change), by: stage.home.doctor))
    }

    private static let openings: [RefusedCase] = [
        .init(.malformed, "a sharing command that says nothing") { stage in
            try stage.submit(stage.sharing(.init(), by: stage.home.doctor))
        },
        .init(.malformed, "a share with oneself") { stage in
            try open(stage) { $0.grantee = stage.home.member.bytes.field }
        },
        .init(.malformed, "a share of nothing") { try open($0) { $0.handles = [] } },
        .init(.malformed, "a share with handles out of order") {
            try open($0) { $0.handles.reverse() }
        },
        .init(.malformed, "a share to write") { try open($0) { $0.operations = ["write"] } },
        .init(.malformed, "a share for a purpose off the list") {
            try open($0) { $0.purpose = "curiosity" }
        },
        .init(.malformed, "a share that is over") { try open($0) { $0.untilMs = 1 } },
        .init(.malformed, "a share without terms") { try open($0) { $0.terms = .init() } },
        .init(.unknownSubject, "a share with nobody") { stage in
            try open(stage) { $0.grantee = stage.draw().bytes.field }
        },
        .init(.policyNotMet, "a share by a nurse") { stage in
            let guest = try stage.guest()
            return try stage.submit(
                stage.sharing(ShareCommands.share(with: guest.member), by: stage.home.nurse))
        },
        .init(.policyNotMet, "a share by a node") { stage in
            let guest = try stage.guest()
            return try stage.submit(
                stage.purge(ShareCommands.share(with: guest.member), by: stage.home))
        },
    ]

    private static let ends: [RefusedCase] = [
        .init(.unknownShare, "an end of nothing") { stage in
            try stage.submit(stage.sharing(ShareCommands.end(leaf(5)), by: stage.home.doctor))
        },
        .init(.shareOver, "a second end") { stage in
            let id = try stage.shared(with: stage.guest())
            try stage.accept(stage.sharing(ShareCommands.end(id), by: stage.home.doctor))
            return try stage.submit(stage.sharing(ShareCommands.end(id), by: stage.home.doctor))
        },
        .init(.policyNotMet, "an end by a nurse") { stage in
            let id = try stage.shared(with: stage.guest())
            return try stage.submit(stage.sharing(ShareCommands.end(id), by: stage.home.nurse))
        },
    ]

    private static let purges: [RefusedCase] = [
        .init(.shareOpen, "a purge of what may be read") { stage in
            let guest = try stage.guest()
            let id = try stage.shared(with: guest)
            return try stage.submit([stage.purge(ShareCommands.purge(id), by: guest)], by: guest)[0]
        },
        .init(.notCustodian, "a purge by the custodian") { stage in
            let id = try stage.shared(with: stage.guest())
            try stage.accept(stage.sharing(ShareCommands.end(id), by: stage.home.doctor))
            return try stage.submit(stage.purge(ShareCommands.purge(id), by: stage.home))
        },
        .init(.policyNotMet, "a purge by a person") { stage in
            let id = try stage.shared(with: stage.guest())
            return try stage.submit(stage.sharing(ShareCommands.purge(id), by: stage.home.doctor))
        },
        .init(.shareOver, "a second purge") { stage in
            let guest = try stage.guest()
            let id = try stage.shared(with: guest)
            try stage.accept(stage.sharing(ShareCommands.end(id), by: stage.home.doctor))
            let first = try stage.purge(ShareCommands.purge(id), by: guest)
            let second = try stage.purge(ShareCommands.purge(id), by: guest)
            return try stage.submit([first, second], by: guest)[1]
        },
    ]
}
