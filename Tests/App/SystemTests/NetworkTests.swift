import Foundation
import TestSupport
import Testing

/// Two members, each with a node of its own, as their people use them.
@Suite("Two members", .serialized)
struct NetworkTests {
    @Test func bothWriteBothReadTheirOwnAndBothSign() async throws {
        let network = try await Network.pair()
        let hospital = try await network.hospital.client()
        let clinic = try await network.second().client()
        let writers = [Writer("hospital", seed: 1), Writer("clinic", seed: 2)]
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await writers[0].write(hospital, limit: 20) }
            group.addTask { try await writers[1].write(clinic, limit: 20) }
            try await group.waitForAll()
        }
        #expect(try await writers[0].acknowledged.problems(hospital) == [])
        #expect(try await writers[1].acknowledged.problems(clinic) == [])
        // Each member's records are its own.
        #expect(try await writers[0].duplicates(clinic).count > 0)
        try await network.agree()

        let body = Data(#"{"resourceType":"Patient"}"#.utf8)
        let written = try await clinic.send("POST", "/fhir/Patient?wait=final", body)
        #expect(written.status == 201 && written.headers["cairn-final"] == "true", "\(written)")
        let parts = (written.headers["location"] ?? "").split(separator: "/").suffix(4)
        let resource = parts.prefix(2).joined(separator: "/")
        let proof = network.folder.path + "/proof"
        let made = try await network.second().run(["proof", resource, "--out", proof])
        #expect(made.exit == 0, "\(made)")
        let checked = try await CairnBinary.run([
            "verify", "--proof", proof, "--trust", network.hospitalData + "/genesis.cairn",
        ])
        #expect(checked.exit == 0, "\(checked)")
        #expect(checked.stdout.contains("2 of 2 members"), "\(checked)")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// With the other node away a write is durable and not final; the answer says so.
    @Test(.soak) func withoutTheOtherMemberNothingIsFinal() async throws {
        let network = try await Network.pair()
        let hospital = try await network.hospital.client()
        try await network.second().kill()
        let body = Data(#"{"resourceType":"Patient"}"#.utf8)
        let written = try await hospital.send("POST", "/fhir/Patient?wait=final", body)
        #expect(written.status == 202 && written.headers["cairn-final"] == "false", "\(written)")
        let location = try #require(written.headers["location"])
        #expect(try await hospital.get(location).status == 200)
        let wrong = try await hospital.send("POST", "/fhir/Patient?wait=soon", body)
        #expect(wrong.status == 400, "\(wrong)")
    }

    @Test(.soak) func aFollowerThatWasKilledAndIsFarBehindCatchesUp() async throws {
        var random = SeededGenerator(announcing: "follower behind")
        let network = try await Network.pair()
        let hospital = try await network.hospital.client()
        let writer = Writer("first", seed: random.next())
        let mine = Writer("second", seed: random.next())
        try await mine.write(try await network.second().client(), limit: 5)
        for round in 0..<3 {
            // Killed somewhere on its way, also while it catches up.
            try await network.second().kill()
            try await writer.write(hospital, limit: 40)
            try await network.startClinic()
            if round < 2 {
                try await Task.sleep(for: .milliseconds(Int.random(in: 0...60, using: &random)))
            }
        }
        try await network.agree()
        let clinic = try await network.second().client()
        #expect(try await mine.acknowledged.problems(clinic) == [])
        try await mine.write(clinic, limit: 5)
        #expect(try await mine.acknowledged.problems(clinic) == [])
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// The ordering node is killed while clients write at the follower, and in every second round
    /// the follower too. Acknowledged writes survive, and retries of the others store no duplicate.
    @Test(.soak) func killingTheOrderingNodeLosesAndDuplicatesNoWrite() async throws {
        var random = SeededGenerator(announcing: "leader killed")
        let note = Comment(rawValue: "CAIRN_SEED=\(random.seed)")
        // With the outbox nobody is turned away; OfflineFaultTests covers that.
        let withoutOutbox = ["--no-offline-writes"]
        let network = try await Network.pair(shared: withoutOutbox)
        var clinic = try await network.second().client()
        let seed = random.next()
        let writers = (0..<4).map { Writer("beside-\($0)", seed: seed) }
        for await item in Soak.cases(usual: 2, long: 1_000, seconds: 200) {
            var random = item.random
            let note = Comment(rawValue: "\(item)")
            let server = network.hospital
            let pause = Int.random(in: 50...900, using: &random)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for writer in writers {
                    group.addTask { [clinic] in try await writer.untilTurnedAway(clinic) }
                }
                try await Task.sleep(for: .milliseconds(pause))
                try await server.kill()
                try await group.waitForAll()
            }
            for writer in writers {
                #expect(try await writer.acknowledged.problems(clinic) == [], note)
            }
            let refused = try await clinic.send(
                "POST", "/fhir/Patient", Data(#"{"resourceType":"Patient"}"#.utf8))
            #expect(refused.status == 503, "\(refused)")
            #expect(refused.issue?.text.contains("not reachable") == true, "\(refused)")
            // The follower forgets the writes that it has not yet seen in a block.
            let both = item.number % 2 == 1
            if both { try await network.second().kill() }
            try await network.startHospital()
            if both {
                try await network.startClinic(arguments: withoutOutbox)
                clinic = try await network.second().client()
            }
            for writer in writers { try await writer.untilAnswered(clinic) }
        }
        for writer in writers {
            #expect(try await writer.acknowledged.problems(clinic) == [], note)
            #expect(try await writer.duplicates(clinic) == [], note)
        }
        try await network.agree()
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// Before one of them leaves, and after.
    @Test func peopleOfOneMemberAreStrangersAtTheOther() async throws {
        let network = try await Network.pair()
        let written = try await network.hospital.client().send(
            "PUT", "/fhir/Patient/secret",
            Data(#"{"resourceType":"Patient","id":"secret"}"#.utf8))
        #expect(written.status == 201, "\(written)")
        let read = try await CairnBinary.run(
            ["get", "Patient/secret"],
            environment: [
                "CAIRN_SERVER": network.hospital.url, "CAIRN_WALLET": try network.second().wallet,
            ])
        #expect(read.exit == 3, "\(read)")
        #expect(!read.stdout.contains("secret"), "\(read)")
        try await leave(network)
    }

    /// The clinic leaves by its own word: it has no vote any more, and is told so.
    private func leave(_ network: Network) async throws {
        let hospital = network.hospital
        let clinic = try network.second()
        let founder = try await clinic.run(["network", "strike", "Hospital", "--yes"])
        #expect(
            founder.exit == 3 && founder.stderr.contains("runs the ordering node"), "\(founder)")
        let left = try await clinic.run(["network", "strike", "Clinic", "--yes"])
        #expect(left.exit == 0 && left.stdout.contains("removed"), "\(left)")
        let body = Data(#"{"resourceType":"Patient"}"#.utf8)
        let written = try await hospital.client().send("POST", "/fhir/Patient?wait=final", body)
        #expect(written.status == 201 && written.headers["cairn-final"] == "true", "\(written)")
        try await Network.eventually("the clinic is told") {
            (
                clinic.stderr.contains("peer-member-struck: the peer's member was removed"),
                String(clinic.stderr.suffix(2_000))
            )
        }
        let refused = try await clinic.client().send("POST", "/fhir/Patient", body)
        #expect(refused.status == 410, "\(refused)")
        #expect(try await clinic.client().get("/fhir/Patient").status == 200)
    }
}

extension Writer {
    /// Writes until the node says that it cannot at the moment.
    func untilTurnedAway(_ client: HTTPClient) async throws {
        do {
            try await repeatUnanswered(client)
            try await write(client)
        } catch let refused as Refused where refused.asksToComeBack {
            return
        }
    }

    /// Repeats the request that was not answered well until it is.
    func untilAnswered(_ client: HTTPClient) async throws {
        let end = Deadline(seconds: 60)
        while true {
            do {
                try await repeatUnanswered(client)
                return
            } catch let refused as Refused where refused.asksToComeBack && !end.isOver {
                try await Task.sleep(for: .milliseconds(50))
            }
        }
    }
}

extension Writer.Refused {
    /// The node cannot at the moment (503), or an earlier try of the same request was ordered only
    /// now (429).
    fileprivate var asksToComeBack: Bool {
        [": 503 ", ": 429 "].contains { description.contains($0) }
    }
}
