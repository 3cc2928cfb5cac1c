import Contracts
import LedgerCore

extension RefusedCase {
    static let consensus: [RefusedCase] = endpointCases + voteCases

    private static let endpointCases: [RefusedCase] = [
        ("no endpoint", []),
        ("one endpoint twice", ["https://a:2379", "https://a:2379"]),
        ("ten endpoints", (1...10).map { "https://a:\($0)" }),
        ("an endpoint without a scheme", ["a:2379"]),
        ("an endpoint without a host", ["https://"]),
        ("an endpoint with port 65536", ["https://a:65536"]),
        ("an endpoint with two ports", ["https://a:1:2"]),
        ("an endpoint with an open bracket", ["https://[::1:2379"]),
        ("an endpoint with a path", ["https://a:2379/v3"]),
        ("an endpoint with a password", ["https://user:secret@a:2379"]),
        ("an endpoint of 268 bytes", ["https://" + String(repeating: "a", count: 260)]),
    ].map { (what: String, endpoints: [String]) in
        RefusedCase(.malformed, what) { try $0.submit($0.vote(.etcd(endpoints))) }
    }

    private static let voteCases: [RefusedCase] = [
        .init(.malformed, "etcd in version 4") { try $0.submit($0.vote(.etcd(), version: 4)) },
        .init(.malformed, "a quorum in version 4") {
            try $0.submit($0.vote(.quorum(.twoThirds), version: 4))
        },
        .init(.malformed, "a quorum that is unknown") {
            try $0.submit($0.vote(.quorum(.UNRECOGNIZED(2))))
        },
        .init(.alreadyExists, "the quorum that holds") {
            try $0.submit($0.vote(.quorum(.majority)))
        },
        .init(.alreadyExists, "the endpoints that hold") { stage in
            try stage.accept(stage.vote(.etcd()))
            return try stage.submit(stage.vote(.etcd()))
        },
        .init(.policyNotMet, "one of two moves to etcd") { stage in
            _ = try stage.guest()
            return try stage.submit(stage.vote(.etcd()))
        },
        .init(.policyNotMet, "one of two sets the quorum") { stage in
            _ = try stage.guest()
            return try stage.submit(stage.vote(.quorum(.twoThirds)))
        },
        .init(.lastMember, "the only member leaves") { stage in
            try stage.accept(stage.vote(.etcd()))
            return try stage.submit(stage.strike(stage.home, by: [stage.home.administrator]))
        },
    ]
}

extension WireMembersCommand {
    static func etcd(_ endpoints: [String] = ["https://a:2379"]) -> WireMembersCommand {
        var command = WireMembersCommand()
        command.useEtcd.endpoints = endpoints
        return command
    }

    static func quorum(_ quorum: WireFinalityQuorum) -> WireMembersCommand {
        var command = WireMembersCommand()
        command.setQuorum.quorum = quorum
        return command
    }
}

extension Stage {
    /// A command of the founder's administrator, which `others` approve.
    func vote(
        _ command: WireMembersCommand, with others: [Person] = [], version: UInt32 = 5
    ) throws -> UnverifiedTransaction {
        try transaction(
            intent(home.administrator.id, "members", Wire.encode(command), version: version),
            stamps: [(.author, home.administrator.key)] + others.map { (.approve, $0.key) })
    }
}
