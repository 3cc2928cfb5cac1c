import BridgesContract
import ChannelsContract
import Foundation
import LedgerCore
import Synchronization
import TestSupport
import Testing

/// The seed fixes the faults and their order, not the timing of the processes.
@Suite(
    "Two networks whose relays are killed, repeat, reorder and lie", .serialized,
    .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
struct BridgeFaultTests {
    @Test(.soak, arguments: Soak.isOn ? [false, true] : [false])
    func aPrescriptionIsDispensedOnce(onEtcd: Bool) async throws {
        let home = try await Country("home", members: 2, onEtcd: onEtcd)
        let abroad = try await Country("abroad", members: onEtcd ? 2 : 1, onEtcd: onEtcd)
        let silent = try BridgeProxy(before: home.first.url)
        defer { withExtendedLifetime(silent) {} }
        silent.set(.hanging)
        try await open(home, abroad, silent.url)
        for await item in Soak.cases(usual: 1, long: 200, seconds: 100) {
            do { try await round(home, abroad, item) } catch {
                Issue.record("\(item): \(error)")
                return
            }
        }
        try await releaseLateLock(home, abroad)
        try await changeMembers(home, abroad)
        if Soak.isOn { for side in [home, abroad] { try await side.network.stopAndVerify() } }
    }

    /// With an administrator's mistakes. They leave a bridge that hangs, beside the one in use.
    private func open(_ home: Country, _ abroad: Country, _ silent: String) async throws {
        try await home.vote("add", "abroad", "--url", abroad.proxy.url, "--trust", abroad.keyFile())
        try await home.wait(for: abroad, "problem", "has not voted")

        let stranger = NoteKey(
            name: "cairn/\(Digest.sha256([]))/main/\(String(repeating: "07", count: 16))",
            algorithm: .cosignature, publicKey: [UInt8](repeating: 9, count: 32))
        let wrong = try await home.keyFile(stranger.text)
        let right = try await home.keyFile()
        func refuse(_ keys: [String], _ text: String) async throws {
            let result = try await abroad.first.run(
                ["bridge", "add", "home", "--url", silent] + keys)
            #expect(result.exit == 2 && result.stderr.contains(text), "\(result)")
        }
        try await refuse([], "needs --trust")
        try await abroad.vote("add", "home", "--url", silent, "--trust", wrong)
        try await abroad.wait(for: home, "status", "waiting")
        try await refuse(["--trust", wrong], "already has")
        try await refuse(["--trust", right], "cairn bridge remove home")
        try await abroad.vote("remove", "home")
        try await abroad.wait(for: home, "status", "removed")
        try await abroad.vote("add", "home", "--url", abroad.first.url, "--trust", right)
        try await abroad.vote("add", "silent", "--url", silent, "--trust", wrong)
        try await abroad.vote("add", "home", "--url", home.proxy.url + "/")
        try await abroad.follow(home)
        try await home.follow(abroad)
        let list = try await home.first.output(["bridge", "list"])
        #expect(list.contains(/abroad +open +0 .*Hospital/), "\(list)")
    }

    /// Patients travel both ways, and a node is killed while their prescriptions are locked.
    private func round(_ home: Country, _ abroad: Country, _ item: SeededCase) async throws {
        var random = item.random
        let nodes = home.network.members + abroad.network.members
        let victim = try #require(Soak.isOn ? nodes.randomElement(using: &random) : home.first)
        var trips = [Trip]()
        for (issuer, host) in [(home, abroad), (abroad, home)] {
            host.proxy.set(.down)
            trips.append(try await Trip(issuer, host, using: &random))
        }
        async let outward = { [trip = trips[0]] in await trip.dispenseEverywhere() }()
        async let inward = { [trip = trips[1]] in await trip.dispenseEverywhere() }()
        for trip in trips {
            try await Network.eventually("a lock at \(trip.issuer.name)") {
                (try await trip.issuer.isLocked(trip.tokens[0]), trip.host.network.logs)
            }
            #expect(try await trip.issuer.dispense(trip.tokens[0]).status == 409, "\(item)")
        }
        for side in [home, abroad] { side.proxy.misbehave(seed: random.next()) }
        try await Task.sleep(for: .milliseconds(Int.random(in: 0...1_500, using: &random)))
        try await victim.kill()
        try await victim.start()
        for (trip, handedOver) in zip(trips, await [outward, inward]) {
            try await trip.check(handedOver, "\(item)")
        }
        for side in [home, abroad] { side.proxy.state.withLock { $0.faults = [] } }
    }

    /// The pharmacy gives up before the proof arrives, and its node is killed.
    private func releaseLateLock(_ home: Country, _ abroad: Country) async throws {
        for side in [home, abroad] { side.proxy.set(.down) }
        let token = try await home.prescribe()
        try await Network.eventually("a lock") {
            let answer = try await abroad.dispense(token, from: home, wait: 2)
            #expect(answer.status != 200, "\(answer)")
            return (try await home.isLocked(token), "\(answer)")
        }
        try await abroad.first.kill()
        // One direction is enough: the response carries the message.
        home.proxy.set(.up)
        try await abroad.first.start()
        try await home.wait(for: abroad, "pending", "<0>")
        #expect(try await home.dispense(token).status == 201)
        abroad.proxy.set(.up)
    }

    /// One of two members leaves, and the other rotates its key. Nobody votes abroad.
    private func changeMembers(_ home: Country, _ abroad: Country) async throws {
        let sent = abroad.proxy.state.withLock { $0.passed.last?.request }
        let text = try #require(sent?.object["proof"] as? String)
        let old = try #require(Base64.decode(text).flatMap { WireBridgeProof(command: $0) })
        func status(_ proof: WireBridgeProof) async throws -> Int {
            try await Country.post(
                "bridges/relay", ["proof": Base64.encode(Wire.encode(proof)), "acceptedSize": 0],
                as: HTTPClient(url: abroad.first.url)
            ).status
        }
        #expect(try await status(old) == 200)
        var unknown = old
        unknown.network = Data(Digest.sha256([1]).bytes)
        #expect(try await status(unknown) == 404)

        _ = try await home.network.members[1].output(["network", "strike", "Clinic", "--yes"])
        _ = try await home.first.output(
            ["secrets", "rotate", "checkpoint", "--data", home.first.settings.data])
        try await abroad.follow(home)
        // It has the signatures of the removed member and of the replaced key.
        #expect(try await status(old) == 403)
        let token = try await home.prescribe()
        let answer = try await abroad.dispense(token, from: home)
        #expect(answer.status == 200, "\(answer)")
        #expect(try await home.dispense(token).status == 409)
    }
}

/// Prescriptions of one country that are presented in both.
private struct Trip: Sendable {
    let issuer: Country
    let host: Country
    private(set) var tokens = [String]()
    /// How much later each but the first is presented at home.
    private var delaysMs = [Int]()
    private let earlier: Set<String>

    init(_ issuer: Country, _ host: Country, using random: inout SeededGenerator) async throws {
        self.issuer = issuer
        self.host = host
        earlier = try await host.dispensedToVisitors()
        for _ in 0..<Soak.times(3, long: 5) {
            tokens.append(try await issuer.prescribe())
            delaysMs.append(Int.random(in: 0...400, using: &random))
        }
    }

    /// - Returns: a token for each time that a pharmacist was told to hand the medicine over.
    func dispenseEverywhere() async -> [String] {
        await withTaskGroup(of: String?.self) { group in
            for token in tokens {
                group.addTask {
                    (try? await host.dispense(token, from: issuer))?.status == 200 ? token : nil
                }
            }
            for (token, delay) in zip(tokens.dropFirst(), delaysMs) {
                group.addTask {
                    try? await Task.sleep(for: .milliseconds(delay))
                    return (try? await issuer.dispense(token))?.status == 201 ? token : nil
                }
            }
            return await group.reduce(into: []) { if let token = $1 { $0.append(token) } }
        }
    }

    /// Every lock ends. Once the rest is dispensed at home, the ledgers have one dispense of each.
    func check(_ handedOver: [String], _ item: String) async throws {
        var handedOver = handedOver
        var atHome = 0
        try await issuer.network.agree()
        for token in tokens {
            try await Network.eventually("the lock ends", seconds: 120) {
                if try await issuer.isLocked(token) { return (false, issuer.network.logs) }
                let answer = try await issuer.dispense(token)
                if answer.status == 201 { handedOver.append(token) }
                let isLocked = try await issuer.isLocked(token)
                return ([201, 409].contains(answer.status) && !isLocked, "\(answer)")
            }
            let status = try await Country.post(
                "prescriptions/status", ["token": token], as: issuer.pharmacist)
            atHome += (status.object["dispenses"] as? [Any])?.count ?? 0
        }
        try await host.network.agree()
        let visitors = try await host.dispensedToVisitors().subtracting(earlier).count
        #expect(Set(handedOver).count == handedOver.count, "\(item)")
        #expect(atHome + visitors == tokens.count, "\(item)")
        print("prescribed \(issuer.name): \(atHome) dispensed there, \(visitors) across the bridge")
    }
}
