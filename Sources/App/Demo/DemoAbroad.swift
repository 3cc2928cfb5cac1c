import BridgesContract
import CairnKit
import FoundationEssentials

/// A second network, with a bridge to the demo's own.
struct DemoAbroad: DemoSetup {
    let home, layout: DemoLayout
    let start: Date

    init(home: DemoLayout) throws {
        self.home = home
        layout = try DemoLayout(abroadOf: home)
        start = try home.start()
    }

    /// Both networks vote at every start, since their ports can change.
    func setUp(prescriptionToken: String?) async throws {
        let people = DemoPeople(layout: layout)
        try await concurrently(layout.users, people.enrol)
        try await layout.step("names") { try await concurrently(layout.users, recordName) }
        try people.offerLogins(layout.users, prescriptionToken: prescriptionToken)
        for (own, other, name) in [(home, layout, "spain"), (layout, home, "home")] {
            let file = try await other.run(["network", "keys"], at: other.founder)
            guard case .keys(let keys, let quorum) = try ProofTrust(file: Array(file.utf8)),
                let command = BridgeCommand.add(
                    name, urls: [other.url(other.founder)], keys: keys, quorum: quorum)
            else {
                throw CommandFailure(
                    .server, "cannot-start", "\(other.founder.name) lists no checkpoint keys",
                    hint: "see \(other.log(other.founder))")
            }
            let governance = DemoGovernance(layout: own)
            try await governance.activateContracts()
            try await governance.vote(onBridge: command)
        }
        for side in [home, layout] {
            try await waitUntil("the bridge does not open", log: side.log(side.founder)) {
                try await side.client(side.founder).list("bridges", at: "/api/v1/bridges")
                    .contains { $0["status"]?.string == "open" }
            }
        }
    }
}
