import Foundation
import Testing

/// `cairn pack`, against a node that is killed along the way.
@Suite struct PackCommandTests {
    private static let gtin = "09521234543213"

    @Test(.soak) func aCommissioningKilledBetweenItsBlocksHappensOnce() async throws {
        let folder = try TempFolder("packs")
        let data = folder.path + "/data"
        var server = try await RunningServer.start(data)
        let registered = try await server.run(
            ["pack", "register", Self.gtin, "--name", "Vaccine", "--min", "-25", "--max", "-15"])
        try #require(registered.stdout.contains("-25 to -15 °C"), "\(registered)")
        let token = try await server.token()
        _ = try await server.stop()

        // The lot's record, the contract's step and the event are one block each.
        let order = #"{"gtin":"\#(Self.gtin)","lot":"L7","expiry":"2099-06","count":3}"#
        for _ in 0..<2 {
            server = try await RunningServer.start(data, crashAt: "after-chain-sync")
            let answer = try? await HTTPClient(url: server.url, token: token).send(
                "POST", "/api/v1/packs/commission", Data(order.utf8), type: "application/json",
                headers: ["Idempotency-Key": "k"])
            try #require(answer == nil, "\(answer?.text ?? "")")
            _ = try await server.ended()
        }
        server = try await RunningServer.start(data)
        // The node stores the event by itself, and with it the serial numbers.
        let client = HTTPClient(url: server.url, token: token)
        let deadline = Deadline(seconds: 60)
        while try await !client.send("GET", "/epcis/events").text.contains("commissioning") {
            try #require(!deadline.isOver)
            try await Task.sleep(for: .milliseconds(20))
        }
        let made = try await server.run([
            "pack", "commission", Self.gtin, "--lot", "L7", "--expiry", "2099-06", "--count", "3",
            "--idempotency-key", "k",
        ])
        let codes = made.stdout.split(separator: "\n").map(String.init)
        try #require(codes.count == 3, "\(made)")
        try folder.write(Data("\u{feff}\(codes[0])\r\n\r\n\(codes[1])\r\n".utf8), to: "sold.txt")
        for (arguments, exit, text) in [
            (["dispense", "--file", folder.path + "/sold.txt"], 0, "dispensed 2 packs"),
            (["dispense", codes[0]], 3, "already dispensed"),
            (["verify", codes[0], "--json"], 1, #""result":"already-dispensed""#),
            (["hold", codes[2], "--as", "quarantined"], 0, "marked 1 pack as quarantined"),
            (["verify", codes[2]], 1, "quarantined"),
            (["release", codes[2]], 0, "ended the quarantine"),
            (["events", codes[2]], 0, "holding  applied"),
            (["verify", codes[2]], 0, "genuine"),
            (["verify", codes[2].lowercased()], 1, "caps lock"),
            (["stock"], 0, "2099-06-30  Vaccine, lot L7  in-date  1 available, 2 dispensed\n"),
        ] {
            let result = try await server.run(["pack"] + arguments)
            #expect(result.exit == exit && "\(result)".contains(text), "\(result)")
        }
        let journey = try await server.run(["pack", "journey", codes[2]])
        #expect(journey.stdout.components(separatedBy: "commissioning").count == 2, "\(journey)")
        _ = try await server.stop()
    }
}
